"""Access control: users and their rules, the ACL command, and ACL files."""
