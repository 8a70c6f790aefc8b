#include "base/files/file_records.hpp"

#include <unistd.h>

#include <cerrno>
#include <limits>

namespace cluster::agentlib {

namespace {

template <class N>
void append(std::string& out, N number) {
  for (unsigned i = 0; i < sizeof number; ++i) {
    out += static_cast<char>(static_cast<std::uint64_t>(number) >> (8 * i));
  }
}

template <class N>
N number_at(const char* bytes) {
  std::uint64_t number = 0;
  for (unsigned i = 0; i < sizeof(N); ++i) {
    number |= std::uint64_t{static_cast<unsigned char>(bytes[i])} << (8 * i);
  }
  return static_cast<N>(number);
}

}  // namespace

void RecordWriter::write(const char* data, std::size_t size) {
  while (size > 0 && error_ == 0) {
    const ssize_t n = ::write(file_, data, size);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) {
      error_ = errno;
      return;
    }
    data += n;
    size -= static_cast<std::size_t>(n);
  }
}

void RecordWriter::put(const FileRecord& record) {
  std::string out(1, static_cast<char>(record.kind));
  append(out, record.mode);
  append(out, record.modified);
  for (const std::string* text : {&record.name, &record.target}) {
    append(out, static_cast<std::uint32_t>(text->size()));
    out += *text;
  }
  write(out.data(), out.size());
}

void RecordWriter::put_piece(const char* data, std::uint32_t size) {
  std::string head;
  append(head, size);
  write(head.data(), head.size());
  write(data, size);
}

void RecordWriter::put_hole(std::uint64_t length) {
  std::string out;
  append(out, hole_size);
  append(out, length);
  write(out.data(), out.size());
}

bool RecordReader::read(char* data, std::size_t size) {
  while (size > 0 && is_good_) {
    const ssize_t n = ::read(file_, data, size);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) {
      is_good_ = false;
    } else {
      data += n;
      size -= static_cast<std::size_t>(n);
    }
  }
  return is_good_;
}

bool RecordReader::take_text(std::string& text) {
  char size_bytes[4];
  if (!read(size_bytes, sizeof size_bytes)) return false;
  const auto size = number_at<std::uint32_t>(size_bytes);
  if (size > text_size_max) return is_good_ = false;
  text.resize(size);
  return read(text.data(), size);
}

bool RecordReader::take(FileRecord& record) {
  char head[13];
  if (!read(head, sizeof head)) return false;
  record.kind = static_cast<FileRecord::Kind>(head[0]);
  record.mode = number_at<std::uint32_t>(head + 1);
  record.modified = number_at<std::int64_t>(head + 5);
  return take_text(record.name) && take_text(record.target);
}

bool RecordReader::take_piece(std::string& data, std::uint64_t& hole) {
  hole = 0;
  char size_bytes[4];
  if (!read(size_bytes, sizeof size_bytes)) return false;
  const auto size = number_at<std::uint32_t>(size_bytes);
  if (size == hole_size) {
    data.clear();
    char length[8];
    if (!read(length, sizeof length)) return false;
    hole = number_at<std::uint64_t>(length);
    return is_good_ = hole > 0 && hole <= std::numeric_limits<std::int64_t>::max() / 2;
  }
  if (size > piece_size_max) return is_good_ = false;
  data.resize(size);
  return read(data.data(), size);
}

}  // namespace cluster::agentlib
