/** Folders that `remove-folders.ts` removes after the current test file. */
export const temporaryFolders: string[] = [];
