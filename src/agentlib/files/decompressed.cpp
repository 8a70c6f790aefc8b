#include "agentlib/files/decompressed.hpp"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <vector>

#include "base/files/worker.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::size_t magic_size = 6;
// Archives may be followed by padding, but not by an endless stream.
constexpr std::size_t padding_max = 64 << 20;

std::string decompressor_of(std::string_view head) {
  using namespace std::string_view_literals;
  if (head.starts_with("\x1f\x8b"sv)) return "gzip";
  if (head.starts_with("\x28\xb5\x2f\xfd"sv)) return "zstd";
  // pzstd begins with a skippable frame, which has one of 16 magic numbers.
  if (!head.empty() && (head[0] & 0xf0) == 0x50 && head.substr(1, 3) == "\x2a\x4d\x18"sv)
    return "zstd";
  if (head.starts_with("\xfd\x37zXZ\0"sv)) return "xz";
  if (head.starts_with("BZh"sv)) return "bzip2";
  return {};
}

}  // namespace

Result<std::unique_ptr<Decompressed>> Decompressed::open(ByteSource source,
                                                         const std::stop_token& cancel) {
  std::string head(magic_size, '\0');
  std::size_t filled = 0;
  while (filled < head.size()) {
    auto count = source(head.data() + filled, head.size() - filled, cancel);
    if (!count) return std::move(count).error();
    if (*count == 0) break;
    filled += *count;
  }
  head.resize(filled);
  const std::string program = decompressor_of(head);
  std::unique_ptr<Decompressed> opened(new Decompressed(std::move(source), std::move(head)));
  if (program.empty()) return opened;
  if (auto started = opened->start(program); !started) return std::move(started).error();
  return opened;
}

Decompressed::~Decompressed() {
  if (program_) program_->kill();  // Ends a write of the feeder.
}

Result<void> Decompressed::start(const std::string& program) {
  int pipe[2];
  if (::pipe2(pipe, O_CLOEXEC) != 0) return system_error("make a pipe", errno);
  OwnedFile output(pipe[0]);
  OwnedFile input(pipe[1]);
  std::vector<std::string> arguments{program, "-dc"};
  if (program == "zstd") arguments.emplace_back("--memory=512MB");  // The default is 128 MiB.
  auto started = Subprocess::start({.arguments = std::move(arguments), .input = output.get()});
  if (!started) return std::move(started).error();
  program_ = *std::move(started);
  feeder_ = start_worker([this, file = std::move(input)](const std::stop_token& cancel) mutable {
    feed(std::move(file), cancel);
  });
  return {};
}

void Decompressed::feed(OwnedFile input, const std::stop_token& cancel) {
  if (!write_whole(input.get(), head_)) return;
  std::vector<char> buffer(64 << 10);
  for (;;) {
    auto count = source_(buffer.data(), buffer.size(), cancel);
    if (!count) source_error_ = std::move(count).error();
    if (!count || *count == 0) return;
    // If this fails the program has ended, and `finish` returns why.
    if (!write_whole(input.get(), {buffer.data(), *count})) return;
  }
}

Result<std::size_t> Decompressed::read(char* to, std::size_t size, const std::stop_token& cancel) {
  if (program_) return read_from(program_->output())(to, size, cancel);
  if (head_.empty()) return source_(to, size, cancel);
  const std::size_t count = std::min(size, head_.size());
  std::memcpy(to, head_.data(), count);
  head_.erase(0, count);
  return count;
}

Result<void> Decompressed::finish(const std::stop_token& cancel) {
  std::vector<char> buffer(64 << 10);
  for (std::size_t rest = 0;;) {
    auto count = read(buffer.data(), buffer.size(), cancel);
    if (!count) return std::move(count).error();
    if (*count == 0) break;
    rest += *count;
    if (rest > padding_max) {
      return Error{Errc::too_large, "more than 64 MB follow the end of the archive"};
    }
  }
  if (!program_) return {};
  feeder_.join();
  if (source_error_) return *source_error_;
  if (auto done = program_->finish(); !done) {
    return Error{Errc::corrupt, "its compressed data is damaged: " + done.error().context};
  }
  return {};
}

}  // namespace cluster::agentlib
