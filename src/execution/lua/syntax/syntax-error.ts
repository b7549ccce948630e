/** What is wrong with the text of a script. */

/** `message` begins with the place, as Lua writes it: `user_script:1: '=' expected near 'x'`. */
export class LuaSyntaxError extends Error {}
