// The records of a file stream: see file_stream.hpp.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <cstdint>
#include <string>

namespace cluster::agentlib {

// The size of a piece that is a hole, which is followed by its length.
inline constexpr std::uint32_t hole_size = 0xffffffff;
inline constexpr std::uint32_t piece_size_max = 256 * 1024;
inline constexpr std::uint32_t text_size_max = 4096;  // Limits names and link targets.
// Each level takes a descriptor at both ends.
inline constexpr unsigned file_depth_max = 200;

struct FileRecord {
  enum Kind : char { directory = 'd', up = 'u', file = 'f', link = 'l', end = 'e' };
  Kind kind = end;
  std::uint32_t mode = 0;
  std::int64_t modified = 0;  // Seconds since 1970.
  std::string name{};
  std::string target{};  // Only links have one.
};

// Writes to a descriptor. After a failure, nothing more is written.
class RecordWriter {
 public:
  explicit RecordWriter(int file) : file_(file) {}
  void put(const FileRecord&);
  void put_piece(const char* data, std::uint32_t size);  // Size 0 ends the file.
  void put_hole(std::uint64_t length);
  int error() const { return error_; }  // An errno; 0: none.

 private:
  void write(const char* data, std::size_t size);
  int file_;
  int error_ = 0;
};

// Reads from a descriptor. Returns false at the first bad or missing record, and from then on.
class RecordReader {
 public:
  explicit RecordReader(int file) : file_(file) {}
  bool take(FileRecord&);
  // Sets `hole` to the length of a hole, or 0 and `data` to the piece's bytes; both are empty at
  // the end of the file.
  bool take_piece(std::string& data, std::uint64_t& hole);

 private:
  bool read(char* data, std::size_t size);
  bool take_text(std::string& text);
  int file_;
  bool is_good_ = true;
};

}  // namespace cluster::agentlib
