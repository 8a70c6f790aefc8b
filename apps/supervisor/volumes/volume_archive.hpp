// Archives of persistent volumes, for `cluster volumes backup` and `restore`. The machine's tar
// writes and reads them, with zstd. Nobody else may use the volume meanwhile.
//
// Problems are written to stderr. The functions return exit codes.
#pragma once

#include <string>

// Writes the contents of the directory `volume` to stdout.
int write_archive(const std::string& volume);

// Creates the directory `fresh` from the archive on stdin, and syncs it.
int unpack_archive(const std::string& fresh);
