/**
 * The shared setting by which a cluster remembers that it has had automatic backups, after the last node with `--backup-to` has
 * left. Its kind is `config`, so an operator can remove it.
 */
export const BACKUPS_EXPECTED = "backups-expected";
