"""`SentinelLab`, a replicated master that Sentinels monitor, with its snapshot and writer."""
