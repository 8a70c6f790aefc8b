// Copies files and directories through a stream of bytes, for `cluster cp`. The end inside a task
// is `cluster-supervisor`, so a task's image needs no tools.
//
// A stream is a sequence of records; integers are little-endian:
//
//   kind:1 mode:4 modified:8 name_size:4 name target_size:4 target
//
// A directory ('d') is followed by its entries and 'u'. A file ('f') is followed by pieces, each
// with its size:4 and bytes; a size of `hole` is followed by length:8 of a hole, and a size of 0
// ends the file. A link ('l') has a target. The record 'e' ends the stream. The first record's name
// is that of the copied file or directory; it is empty for "." and "/".
//
// The receiver trusts nothing: each name is one part of a path, and is created in a directory that
// is already open, without following links. So no stream can write outside its destination.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <functional>
#include <string>
#include <vector>

namespace cluster::agentlib {

// Receives one sentence for each file that could not be copied.
using Complaint = std::function<void(const std::string&)>;

// Writes `path` and everything below it to `out`. Returns false if something was left out.
bool send_files(const std::string& path, int out, const Complaint& complain);

// The same for a `path` that must not lead out of `directory`.
bool send_below(const std::string& directory, const std::string& path, int out,
                const Complaint& complain);

// The same for some `paths` below `directory`, which the receiver finds below its destination.
// Links above them are followed if they stay below `directory`. Devices, pipes and sockets are no
// files, and are left out.
bool send_parts(const std::string& directory, const std::vector<std::string>& paths, int out,
                const Complaint& complain);

// Opens `path` below an open directory. Fails with EXDEV if a link leads out of it.
int open_below(int directory, const std::string& path, int flags);

// A received file or directory goes into `path` if that is a directory, otherwise to `path` itself.
struct FileDestination {
  std::string path;
  // False: links that lead out of the copied directory are left out, because somebody might follow
  // them later.
  bool takes_all_links = false;
};

// Creates what `in` contains. Returns false if something was left out or the stream was incomplete.
bool receive_files(int in, const FileDestination& to, const Complaint& complain);

// True if a link in a directory `depth` levels below the copied one leads to a place inside that.
bool stays_inside(const std::string& target, unsigned depth);

}  // namespace cluster::agentlib
