// The large values on this copy. They are in memory up to a limit, and beyond it in mapped files
// without names, which the kernel pages and which no crash leaves behind.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <typeindex>

#include "base/files/owned_file.hpp"
#include "cluster/future.hpp"

namespace cluster::functions {

struct ValueSpace {
  const std::string directory;  // Empty: there are no files.
  const std::size_t memory_max;
  std::atomic<std::uint64_t> memory_bytes = 0;
  std::atomic<std::uint64_t> spilled_bytes = 0;
};

}  // namespace cluster::functions

namespace cluster::cluster_detail {

class StoredValue {
 public:
  using Space = std::shared_ptr<functions::ValueSpace>;

  // It may write a file.
  static Result<std::shared_ptr<StoredValue>> keep(Space, Bytes);

  StoredValue(Space, std::size_t size);  // It is usable when `append` has filled it.
  ~StoredValue();
  StoredValue(const StoredValue&) = delete;
  StoredValue& operator=(const StoredValue&) = delete;

  bool is_spilled() const { return is_spilled_; }  // Then `append` blocks.
  std::size_t missing() const { return size_ - filled_; }
  Result<void> append(ByteView part);

  ByteView view() const { return view_; }
  std::shared_ptr<const void> decoded(const std::type_info&,
                                      const std::function<std::shared_ptr<const void>()>& make);

 private:
  struct Decoded {
    std::weak_ptr<const void> shared;
    std::shared_ptr<const void> kept;  // Null if the value is spilled.
  };

  Result<void> append_to_file(ByteView part);

  const Space space_;
  const std::size_t size_;
  bool is_spilled_ = false;
  std::size_t filled_ = 0;
  std::string growing_;
  Bytes adopted_;
  agentlib::OwnedFile file_;
  ByteView view_;
  std::mutex mutex_;
  std::map<std::type_index, Decoded> decoded_;
};

}  // namespace cluster::cluster_detail
