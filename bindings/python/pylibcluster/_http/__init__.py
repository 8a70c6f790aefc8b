"""Clients that use the HTTP API of the masters, and need no library."""
