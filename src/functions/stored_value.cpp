#include "functions/stored_value.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <utility>

namespace cluster::cluster_detail {

Result<std::shared_ptr<StoredValue>> StoredValue::keep(Space space, Bytes bytes) {
  auto value = std::make_shared<StoredValue>(std::move(space), bytes.size());
  if (value->is_spilled_) {
    if (auto written = value->append(bytes.view()); !written) return std::move(written).error();
  } else {
    value->filled_ = bytes.size();
    value->view_ = bytes.view();
    value->adopted_ = std::move(bytes);
  }
  return value;
}

StoredValue::StoredValue(Space space, std::size_t size) : space_(std::move(space)), size_(size) {
  std::uint64_t used = space_->memory_bytes;
  do {
    is_spilled_ = size > 0 && !space_->directory.empty() &&
                  (size > space_->memory_max || used > space_->memory_max - size);
  } while (!is_spilled_ && !space_->memory_bytes.compare_exchange_weak(used, used + size));
  if (is_spilled_) space_->spilled_bytes += size;
}

StoredValue::~StoredValue() {
  (is_spilled_ ? space_->spilled_bytes : space_->memory_bytes) -= size_;
  if (is_spilled_ && !view_.empty()) ::munmap(const_cast<char*>(view_.data()), size_);
}

Result<void> StoredValue::append(ByteView part) {
  if (part.size() > missing()) return Error{Errc::protocol, "a value is longer than announced"};
  filled_ += part.size();
  if (is_spilled_) return append_to_file(part);
  growing_.reserve(size_);
  view_ = growing_.append(part);
  return {};
}

Result<void> StoredValue::append_to_file(ByteView part) {
  const std::string action = "spill a value to " + space_->directory;
  if (!file_) {
    std::string path = space_->directory + "/value-XXXXXX";
    file_ = agentlib::OwnedFile(::mkostemp(path.data(), O_CLOEXEC));
    if (!file_ || ::unlink(path.c_str()) != 0) return agentlib::system_error(action, errno);
  }
  if (auto written = agentlib::write_whole(file_.get(), part); !written)
    return Error{written.error().code, "cannot " + action + ": " + written.error().context};
  if (missing() > 0) return {};
  void* mapped = ::mmap(nullptr, size_, PROT_READ, MAP_SHARED, file_.get(), 0);
  if (mapped == MAP_FAILED) return agentlib::system_error(action, errno);
  view_ = {static_cast<const char*>(mapped), size_};
  file_.close();
  return {};
}

std::shared_ptr<const void> StoredValue::decoded(
    const std::type_info& type, const std::function<std::shared_ptr<const void>()>& make) {
  const std::lock_guard lock(mutex_);
  Decoded& known = decoded_[type];
  auto object = known.shared.lock();
  if (!object) object = make();
  known = {object, is_spilled_ ? nullptr : object};
  return object;
}

ByteView Payload::view() const { return large ? large->view() : small.view(); }

std::shared_ptr<const void> Payload::decoded(
    const std::type_info& type, const std::function<std::shared_ptr<const void>()>& make) const {
  return large ? large->decoded(type, make) : make();
}

}  // namespace cluster::cluster_detail
