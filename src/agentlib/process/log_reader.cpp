#include "agentlib/process/log_reader.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <optional>

#include "agentlib/process/output_file.hpp"
#include "agentlib/process/output_parts.hpp"

namespace cluster::agentlib {

namespace {

// Makes one attempt. Returns none if the range was released during the read, which may have
// returned zeros.
std::optional<Result<LogPart>> read_once(const OutputFile& log, const char* file,
                                         std::uint64_t offset, std::size_t size_max) {
  auto size = static_cast<std::uint64_t>(log.size());
  if (offset >= size) return LogPart{.offset = offset, .reached_end = true};
  off_t first = log.first_data(static_cast<off_t>(offset));
  if (first < 0 || first >= log.size()) return LogPart{.offset = size, .reached_end = true};
  auto from = static_cast<std::uint64_t>(first);
  // Stops before a hole, where the disk had no room for the output: a hole reads as zeros.
  auto end = static_cast<std::uint64_t>(std::clamp(log.end_of_data(first), first, log.size()));
  std::string data(static_cast<std::size_t>(std::min<std::uint64_t>(size_max, end - from)), '\0');
  ssize_t n = 0;
  do {
    n = ::pread(log.descriptor(), data.data(), data.size(), first);
  } while (n < 0 && errno == EINTR);
  if (n < 0) {
    return Error{Errc::storage,
                 std::string("cannot read its ") + file + ": " + std::strerror(errno)};
  }
  // Blocks are released from the start of the file, so it is enough to check the first one read.
  if (log.first_data(first) != first) return std::nullopt;
  data.resize(static_cast<std::size_t>(n));
  bool reached_end = from + data.size() >= size;
  return LogPart{.data = Bytes(std::move(data)), .offset = from, .reached_end = reached_end};
}

// Finds where the last `lines` lines begin, and takes those that it has found off `lines`. None:
// there are more before this file. An unfinished line counts.
std::optional<std::uint64_t> start_of_last_lines(const OutputFile& log, bool is_newest,
                                                 std::uint32_t& lines) {
  constexpr off_t piece = 64 * 1024;
  const off_t first = log.first_data(0);
  if (first < 0) return std::nullopt;  // All of it was released.
  std::string data;
  off_t end = log.size();
  while (end > first) {
    const off_t begin = std::max(first, end - piece);
    data.resize(static_cast<std::size_t>(end - begin));
    const ssize_t n = ::pread(log.descriptor(), data.data(), data.size(), begin);
    if (n != static_cast<ssize_t>(data.size())) break;
    for (off_t at = end; at > begin; --at) {
      // The newline that ends the output begins no further line.
      const bool begins_line =
          data[static_cast<std::size_t>(at - 1 - begin)] == '\n' && (!is_newest || at < log.size());
      if (begins_line && --lines == 0) return static_cast<std::uint64_t>(at);
    }
    end = begin;
  }
  return std::nullopt;
}

std::string path_of(const std::string& sandbox, const char* file) { return sandbox + "/" + file; }

}  // namespace

Result<std::vector<OpenPart>> open_parts(const std::string& sandbox, const char* file) {
  for (;;) {
    const std::vector<OutputPart> full = list_output_parts(sandbox, file);
    std::vector<OpenPart> parts;
    for (const OutputPart& one : full) {
      const std::size_t slash = one.path.rfind('/');
      auto opened =
          OutputFile::open(one.path.substr(0, slash), one.path.c_str() + slash + 1, O_RDONLY);
      if (opened) parts.push_back({one.begin, *std::move(opened)});
    }
    auto newest = OutputFile::open(sandbox, file, O_RDONLY);
    if (list_output_parts(sandbox, file) != full) continue;  // A file was moved meanwhile.
    if (!newest && newest.error().code != Errc::failed) return std::move(newest).error();
    if (newest) parts.push_back({full.empty() ? 0 : full.back().end, *std::move(newest)});
    return parts;
  }
}

std::uint64_t find_log_start(const std::string& sandbox, const char* file, const LogStart& start) {
  const auto parts = open_parts(sandbox, file);
  if (!parts || parts->empty()) return 0;
  const std::uint64_t size = parts->back().end();
  if (start.only_new) return size;
  std::uint64_t begin = 0;
  std::uint32_t lines = start.lines;
  for (auto part = parts->rbegin(); part != parts->rend() && lines > 0; ++part) {
    const auto found = start_of_last_lines(part->file, part == parts->rbegin(), lines);
    if (found) begin = part->begin + *found;
  }
  if (start.since == WallTime{}) return begin;
  const std::vector<OutputTime> times = read_output_times(path_of(sandbox, file));
  const std::int64_t since = start.since.time_since_epoch().count() - output_time_step;
  const auto found = std::find_if(times.begin(), times.end(),
                                  [since](const OutputTime& time) { return time.at > since; });
  // Output before the oldest known time may be within the range.
  if (found != times.begin()) begin = std::max(begin, found == times.end() ? size : found->offset);
  return begin;
}

std::vector<OutputTime> log_times(const std::string& sandbox, const char* file, std::uint64_t begin,
                                  std::uint64_t end) {
  std::vector<OutputTime> times = read_output_times(path_of(sandbox, file));
  const auto after = [](std::uint64_t offset, const OutputTime& time) {
    return offset < time.offset;
  };
  auto first = std::upper_bound(times.begin(), times.end(), begin, after);
  if (first != times.begin()) --first;
  const auto last = std::upper_bound(first, times.end(), end, after);
  return {first, last};
}

Result<LogPart> read_log(const std::string& sandbox, const char* file, std::uint64_t offset,
                         std::size_t size_max) {
  for (;;) {
    const auto parts = open_parts(sandbox, file);
    if (!parts) return parts.error();
    LogPart nothing{.offset = offset, .reached_end = true};
    bool is_outdated = false;
    for (const OpenPart& part : *parts) {
      const bool is_newest = &part == &parts->back();
      if (offset >= part.end() && !is_newest) continue;
      auto read = read_once(part.file, file, std::max(offset, part.begin) - part.begin, size_max);
      is_outdated = !read;
      if (is_outdated) break;
      if (!*read) return *std::move(read);
      (*read)->offset += part.begin;
      (*read)->reached_end = (*read)->reached_end && is_newest;
      if (!(*read)->data.empty()) return *std::move(read);
      nothing.offset = (*read)->offset;
    }
    // Another round is needed only after a release, and these are rare.
    if (!is_outdated) return nothing;
  }
}

}  // namespace cluster::agentlib
