// Reads a stream that may be compressed with gzip, zstd, xz or bzip2. The decompression runs in a
// process of its own: malicious data cannot harm this one, and it can be killed.
#pragma once

#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>

#include "agentlib/files/byte_source.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/subprocess.hpp"

namespace cluster::agentlib {

class Decompressed {
 public:
  // Reads the first bytes of `source` to recognise its format. Other formats are passed on as they
  // are.
  static Result<std::unique_ptr<Decompressed>> open(ByteSource source,
                                                    const std::stop_token& cancel);
  Decompressed(const Decompressed&) = delete;
  Decompressed& operator=(const Decompressed&) = delete;
  ~Decompressed();

  Result<std::size_t> read(char* to, std::size_t size, const std::stop_token& cancel);
  // Reads the rest, and fails if the source or its decompression did.
  Result<void> finish(const std::stop_token& cancel);

 private:
  Decompressed(ByteSource source, std::string head)
      : source_(std::move(source)), head_(std::move(head)) {}
  Result<void> start(const std::string& program);
  void feed(OwnedFile input, const std::stop_token& cancel);

  ByteSource source_;
  std::string head_;  // Read from the source, but not passed on yet.
  std::unique_ptr<Subprocess> program_;
  std::optional<Error> source_error_;  // Written by `feeder_`.
  std::jthread feeder_;
};

}  // namespace cluster::agentlib
