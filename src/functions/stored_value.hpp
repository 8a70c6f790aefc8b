// The large values on this copy. They are in memory up to a limit, and beyond it in mapped files
// without names, which the kernel pages and which no crash leaves behind. The largest ones in
// memory are sealed files too, so that other processes of the machine can map them.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <typeindex>

#include "base/files/owned_file.hpp"
#include "cluster/future.hpp"
#include "functions/messages.hpp"

namespace cluster::functions {

inline constexpr std::size_t shared_value_size_min = 1 << 20;

struct ValueSpace {
  static std::size_t share_of_descriptors();

  const std::string directory;  // Empty: nothing is spilled.
  const std::size_t memory_max;
  const std::size_t descriptors_max;  // Further values are not shared.
  const std::uint64_t copy;
  std::atomic<std::uint64_t> memory_bytes = 0;
  std::atomic<std::uint64_t> spilled_bytes = 0;
  std::atomic<std::size_t> descriptors = 0;
  std::atomic<std::uint64_t> names = 0;
};

}  // namespace cluster::functions

namespace cluster::cluster_detail {

class StoredValue {
 public:
  using Space = std::shared_ptr<functions::ValueSpace>;
  using Made = Result<std::shared_ptr<StoredValue>>;

  // These may write a file.
  static Made keep(Space, Bytes);
  static Made join(Space, std::span<const ByteView> parts);
  static Made adopt(Space, agentlib::OwnedFile in_memory);
  // Returns null unless the place is on this machine and accessible, and there is room.
  static std::shared_ptr<StoredValue> open(Space, const functions::ValuePlace&, std::size_t size);

  StoredValue(Space, std::size_t size);  // It is usable when `append` has filled it.
  ~StoredValue();
  StoredValue(const StoredValue&) = delete;
  StoredValue& operator=(const StoredValue&) = delete;

  bool is_spilled() const { return is_spilled_; }  // Then `append` blocks.
  std::size_t missing() const { return size_ - filled_; }
  Result<void> append(ByteView part);

  ByteView view() const { return view_; }
  int descriptor() const { return file_.get(); }  // -1 if it has none.
  functions::ValuePlace place() const;            // Empty if it is not shared.
  std::shared_ptr<const void> decoded(const std::type_info&,
                                      const std::function<std::shared_ptr<const void>()>& make);

 private:
  struct Decoded {
    std::weak_ptr<const void> shared;
    std::shared_ptr<const void> kept;  // Null if the value is spilled.
  };

  bool is_in_file() const { return is_spilled_ || has_descriptor_; }
  Result<void> append_to_file(ByteView part);
  Result<void> map_file();

  const Space space_;
  const std::size_t size_;
  bool is_spilled_ = false;
  bool has_descriptor_ = false;
  std::size_t filled_ = 0;
  std::string growing_;
  Bytes adopted_;
  agentlib::OwnedFile file_;
  ByteView view_;
  std::mutex mutex_;
  std::map<std::type_index, Decoded> decoded_;
};

}  // namespace cluster::cluster_detail
