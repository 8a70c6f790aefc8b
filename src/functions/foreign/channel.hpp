// The socket to one worker process, and the large values on their way through it. One thread at a
// time uses it, and never blocks in a write.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/files/owned_file.hpp"
#include "functions/engine.hpp"
#include "functions/foreign/frames.hpp"

namespace cluster::functions {

class ProcessChannel {
 public:
  // A remote process gets no descriptors.
  ProcessChannel(agentlib::OwnedFile socket, StoredValue::Space, bool is_remote);

  void send(FrameKind, const std::vector<std::int64_t>& numbers = {}, ByteView bytes = {});
  // Returns the negative number that stands for the value, and sends it unless the process has it.
  std::int64_t share(const std::shared_ptr<StoredValue>&);
  // The process drops the values that have been freed. Of those that it has not needed since the
  // last call with `has_used`, it keeps at most `size` bytes.
  void trim(std::uint64_t size, bool has_used);

  // Reads the value that a frame's next number stands for.
  Result<Payload> take_value(ProcessFrame&);
  // Returns a frame that is valid until the next call. None: it was woken, or the time has passed.
  Result<std::optional<ProcessFrame>> next(std::optional<Duration> patience);
  void flush();
  bool has_ended() const;

  void wake() const;  // Any thread may call these two.
  void shut() const;

 private:
  struct Output {
    std::string own{};
    std::shared_ptr<StoredValue> value{};  // `part` of it follows `own`, or else its descriptor.
    ByteView part{};
  };
  struct Shared {
    std::weak_ptr<StoredValue> value;
    std::int64_t id = 0;
    std::uint64_t round = 0;
  };

  Result<void> receive();
  Result<void> on_value(ProcessFrame&);

  agentlib::OwnedFile socket_;
  agentlib::OwnedFile wake_;
  const StoredValue::Space space_;
  const bool is_remote_;
  std::deque<Output> output_;
  std::size_t written_ = 0;  // So many bytes of the first output are sent.
  std::string input_;
  std::size_t taken_ = 0;
  std::deque<agentlib::OwnedFile> files_;
  std::map<std::int64_t, StoredValue::Made> arrived_;
  std::map<const StoredValue*, Shared> shared_;
  std::vector<std::int64_t> dropped_;
  std::int64_t ids_ = 0;
  std::uint64_t round_ = 0;
};

}  // namespace cluster::functions
