#include "functions/stored_value.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <utility>

namespace cluster::functions {

std::size_t ValueSpace::share_of_descriptors() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? std::min<rlim_t>(limit.rlim_cur / 4, 8192) : 0;
}

}  // namespace cluster::functions

namespace cluster::cluster_detail {
namespace {

constexpr int seals = F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE;

std::string path_of(const std::string& process, int descriptor) {
  return "/proc/" + process + "/fd/" + std::to_string(descriptor);
}

std::string target_of(const std::string& link) {
  std::error_code missing;
  return std::filesystem::read_symlink(link, missing);
}

// Returns the size of a file in memory, which nobody can change from now on.
Result<std::size_t> seal(const agentlib::OwnedFile& file) {
  ::fcntl(file.get(), F_ADD_SEALS, seals);
  const int found = ::fcntl(file.get(), F_GET_SEALS);
  struct stat status {};
  if (found < 0 || (found & seals) != seals || ::fstat(file.get(), &status) != 0)
    return Error{Errc::protocol, "a value's file cannot be sealed"};
  return static_cast<std::size_t>(status.st_size);
}

}  // namespace

StoredValue::Made StoredValue::keep(Space space, Bytes bytes) {
  auto value = std::make_shared<StoredValue>(std::move(space), bytes.size());
  if (value->is_in_file()) {
    if (auto written = value->append(bytes.view()); !written) return std::move(written).error();
  } else {
    value->filled_ = bytes.size();
    value->view_ = bytes.view();
    value->adopted_ = std::move(bytes);
  }
  return value;
}

StoredValue::Made StoredValue::join(Space space, std::span<const ByteView> parts) {
  std::size_t size = 0;
  for (const ByteView part : parts) size += part.size();
  auto value = std::make_shared<StoredValue>(std::move(space), size);
  for (const ByteView part : parts) {
    if (auto written = value->append(part); !written) return std::move(written).error();
  }
  return value;
}

StoredValue::Made StoredValue::adopt(Space space, agentlib::OwnedFile file) {
  const auto size = seal(file);
  if (!size) return size.error();
  auto value = std::make_shared<StoredValue>(std::move(space), *size);
  Result<void> done;
  if (value->has_descriptor_ && !value->is_spilled_) {
    value->file_ = std::move(file);
    value->filled_ = *size;
    done = value->map_file();
  } else {
    void* mapped = ::mmap(nullptr, *size, PROT_READ, MAP_PRIVATE, file.get(), 0);
    if (mapped == MAP_FAILED) return agentlib::system_error("map a value", errno);
    done = value->append({static_cast<const char*>(mapped), *size});
    ::munmap(mapped, *size);
  }
  return done ? Made(value) : done.error();
}

// The name is unique, so it tells whether that number means the same process here.
std::shared_ptr<StoredValue> StoredValue::open(Space space, const functions::ValuePlace& place,
                                               std::size_t size) {
  const std::string path = path_of(std::to_string(place.process), place.descriptor);
  if (!place.name.starts_with("/memfd:cluster-value-") || target_of(path) != place.name)
    return nullptr;
  auto value = std::make_shared<StoredValue>(std::move(space), size);
  if (!value->has_descriptor_ || value->is_spilled_) return nullptr;
  value->file_ = agentlib::OwnedFile(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  value->filled_ = size;
  if (value->place().name != place.name) return nullptr;
  const auto found = seal(value->file_);
  return found && *found == size && value->map_file() ? value : nullptr;
}

functions::ValuePlace StoredValue::place() const {
  if (!file_ || is_spilled_) return {};
  return {::getpid(), file_.get(), target_of(path_of("self", file_.get()))};
}

StoredValue::StoredValue(Space space, std::size_t size) : space_(std::move(space)), size_(size) {
  std::uint64_t used = space_->memory_bytes;
  do {
    is_spilled_ = size > 0 && !space_->directory.empty() &&
                  (size > space_->memory_max || used > space_->memory_max - size);
  } while (!is_spilled_ && !space_->memory_bytes.compare_exchange_weak(used, used + size));
  if (is_spilled_) space_->spilled_bytes += size;
  if (size < functions::shared_value_size_min) return;
  has_descriptor_ = ++space_->descriptors <= space_->descriptors_max;
  if (!has_descriptor_) --space_->descriptors;
}

StoredValue::~StoredValue() {
  (is_spilled_ ? space_->spilled_bytes : space_->memory_bytes) -= size_;
  if (has_descriptor_) --space_->descriptors;
  if (is_in_file() && !view_.empty()) ::munmap(const_cast<char*>(view_.data()), size_);
}

Result<void> StoredValue::append(ByteView part) {
  if (part.size() > missing()) return Error{Errc::protocol, "a value is longer than announced"};
  if (part.empty()) return {};
  filled_ += part.size();
  if (is_in_file()) return append_to_file(part);
  growing_.reserve(size_);
  view_ = growing_.append(part);
  return {};
}

Result<void> StoredValue::append_to_file(ByteView part) {
  const std::string action =
      is_spilled_ ? "spill a value to " + space_->directory : "keep a value in memory";
  if (!file_ && is_spilled_) {
    std::string path = space_->directory + "/value-XXXXXX";
    file_ = agentlib::OwnedFile(::mkostemp(path.data(), O_CLOEXEC));
    if (!file_ || ::unlink(path.c_str()) != 0) return agentlib::system_error(action, errno);
  } else if (!file_) {
    const std::string name =
        "cluster-value-" + std::to_string(space_->copy) + '-' + std::to_string(++space_->names);
    file_ = agentlib::OwnedFile(::memfd_create(name.c_str(), MFD_CLOEXEC | MFD_ALLOW_SEALING));
    if (!file_) return agentlib::system_error(action, errno);
  }
  if (auto written = agentlib::write_whole(file_.get(), part); !written)
    return Error{written.error().code, "cannot " + action + ": " + written.error().context};
  if (missing() > 0) return {};
  if (const auto sealed = is_spilled_ ? size_ : seal(file_); !sealed) return sealed.error();
  return map_file();
}

Result<void> StoredValue::map_file() {
  void* mapped = ::mmap(nullptr, size_, PROT_READ, MAP_PRIVATE, file_.get(), 0);
  if (mapped == MAP_FAILED) return agentlib::system_error("map a value", errno);
  view_ = {static_cast<const char*>(mapped), size_};
  if (!has_descriptor_) file_.close();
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

int Payload::descriptor() const { return large ? large->descriptor() : -1; }

ByteView Payload::view() const { return large ? large->view() : small.view(); }

std::shared_ptr<const void> Payload::decoded(
    const std::type_info& type, const std::function<std::shared_ptr<const void>()>& make) const {
  return large ? large->decoded(type, make) : make();
}

}  // namespace cluster::cluster_detail
