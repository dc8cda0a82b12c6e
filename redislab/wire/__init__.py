"""Encoders and parsers for Redis's wire and file formats, with no clocks, sockets or nodes."""
