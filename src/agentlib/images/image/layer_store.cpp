#include "agentlib/images/image/layer_store.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/container/subordinate_ids.hpp"
#include "agentlib/images/image/kept_layers.hpp"
#include "agentlib/modules/images_module.hpp"
#include "base/check.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

namespace fs = std::filesystem;

namespace {

// The form in which layers are unpacked. Layers of an earlier form are unpacked again as soon as
// the registry answers, and are removed when they have not been used for long.
constexpr const char* form = "-2";
constexpr const char* size_file = "size";
constexpr const char* abandoned_prefix = "abandoned-";

// Returns the name of a layer's directory.
std::string directory_of(const std::string& digest) {
  return digest.substr(digest.find(':') + 1) + form + subordinate_layer_suffix();
}

std::string abandoned(const std::string& directory, int number) {
  return directory + "/" + abandoned_prefix + std::to_string(number);
}

// See kept_layers.hpp.
std::uint64_t count_layer_copies(const fs::path& layer) {
  std::uint64_t count = 0;
  std::error_code error;
  for (fs::directory_iterator at(layer, error), last; !error && at != last; at.increment(error)) {
    if (original_layer(at->path().string()) != at->path().string()) ++count;
  }
  return count;
}

void touch(const std::string& path) { ::utimensat(AT_FDCWD, path.c_str(), nullptr, 0); }

}  // namespace

LayerStore::LayerStore(std::string directory) : directory_(std::move(directory)) {
  std::error_code ignored;
  const std::string partial = directory_ + "/partial";
  for (int number = 1; ::rename(partial.c_str(), abandoned(directory_, number).c_str()) != 0 &&
                       (errno == ENOTEMPTY || errno == EEXIST);
       ++number) {
  }
  fs::create_directories(directory_ + "/partial", ignored);
  fs::create_directories(directory_ + "/layers", ignored);
}

std::string LayerStore::path_of(const std::string& digest) const {
  return directory_ + "/layers/" + directory_of(digest) + "/root";
}

std::string LayerStore::earlier_path_of(const std::string& digest) const {
  const std::string first = directory_ + "/layers/" + digest.substr(digest.find(':') + 1);
  const std::string with_one_id = first + form + "/root";
  return has_subordinate_ids() && ::access(with_one_id.c_str(), F_OK) == 0 ? with_one_id
                                                                           : first + "/root";
}

LayerStore::Hold LayerStore::hold(const std::string& digest) {
  return hold_name(directory_of(digest));
}

LayerStore::Hold LayerStore::hold_path(const std::string& path) {
  const std::string begin = directory_ + "/layers/";
  if (!path.starts_with(begin)) return nullptr;
  return hold_name(path.substr(begin.size(), path.find('/', begin.size()) - begin.size()));
}

LayerStore::Hold LayerStore::hold_name(const std::string& name) {
  const std::string path = directory_ + "/layers/" + name;
  std::lock_guard lock(holds_->mutex);
  if (::access(path.c_str(), F_OK) != 0) return nullptr;
  touch(path);
  holds_->counts[name] += 1;
  auto release = [holds = holds_, path, name](const void*) {
    std::lock_guard inner(holds->mutex);
    touch(path);
    if (--holds->counts[name] == 0) holds->counts.erase(name);
  };
  return {static_cast<const void*>(this), std::move(release)};
}

std::string LayerStore::make_partial(const std::string& name) {
  return directory_ + "/partial/" + name + "." + std::to_string(++partials_);
}

Result<LayerStore::Hold> LayerStore::add(
    const std::string& digest,
    const std::function<Result<std::uint64_t>(const std::string& directory)>& fill) {
  const std::string name = directory_of(digest);
  const std::string partial = make_partial(name);
  const std::string root = partial + "/root";
  std::error_code error;
  fs::create_directories(root, error);
  if (error) return system_error("create " + root, error.value());
  auto finish = [&]() -> Result<Hold> {
    auto size = fill(root);
    if (!size) return std::move(size).error();
    if (int code = write_file(partial, size_file, std::to_string(*size), {})) {
      return system_error("write " + partial, code);
    }
    // The files must reach the disk before the name that says that they are complete.
    OwnedFile directory(::open(partial.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!directory || ::syncfs(directory.get()) != 0) {
      return system_error("write " + partial, errno);
    }
    if (::rename(partial.c_str(), (directory_ + "/layers/" + name).c_str()) != 0 &&
        errno != ENOTEMPTY && errno != EEXIST) {
      return system_error("complete " + partial, errno);
    }
    if (Hold held = hold_name(name)) return held;
    return Error{Errc::failed, "the layer " + name + " was removed by somebody else"};
  };
  auto added = finish();
  remove_tree(partial);
  return added;
}

void LayerStore::remove_abandoned() const {
  std::error_code error;
  for (fs::directory_iterator at(directory_, error), last; !error && at != last;
       at.increment(error)) {
    const std::string name = at->path().filename().string();
    if (name.starts_with(abandoned_prefix)) remove_tree(at->path().string());
  }
}

std::size_t LayerStore::clean(Clock::time_point now, const Limits& limits) {
  remove_abandoned();
  struct Layer {
    std::string name;
    std::uint64_t bytes = 0;
    Clock::time_point used_at;
  };
  std::vector<Layer> layers;
  std::uint64_t total = 0;
  std::error_code error;
  for (fs::directory_iterator at(directory_ + "/layers", error), last; !error && at != last;
       at.increment(error)) {
    Layer layer{.name = at->path().filename().string()};
    struct stat info {};
    if (::stat(at->path().c_str(), &info) != 0) continue;
    layer.used_at = Clock::from_time_t(info.st_mtime);
    parse_number(read_file(at->path().string() + "/" + size_file).value_or("0"), layer.bytes);
    layer.bytes *= 1 + count_layer_copies(at->path());
    total += layer.bytes;
    layers.push_back(std::move(layer));
  }
  std::sort(layers.begin(), layers.end(),
            [](const Layer& a, const Layer& b) { return a.used_at < b.used_at; });
  std::size_t removed = 0;
  for (const Layer& layer : layers) {
    const bool is_old = layer.used_at + limits.age_max <= now;
    if (!is_old && total <= limits.bytes_max && (!limits.has_room || limits.has_room())) break;
    const std::string doomed = make_partial(layer.name);
    {
      std::lock_guard lock(holds_->mutex);
      if (holds_->counts.contains(layer.name)) continue;
      if (::rename((directory_ + "/layers/" + layer.name).c_str(), doomed.c_str()) != 0) continue;
    }
    remove_tree(doomed);
    total -= layer.bytes;
    ++removed;
  }
  return removed;
}

}  // namespace cluster::agentlib
