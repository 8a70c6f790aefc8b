#include "replog/journal/open_files.hpp"

#include <algorithm>
#include <mutex>
#include <utility>

namespace cluster::replog::journal {
namespace {

enum class FileUse : std::uint8_t { read, change, durable_write };

class OpenFileTable {
 public:
  struct Slot {
    std::string name;
    std::shared_ptr<File> file;  // Null while it is closed.
    std::uint64_t closed_size = 0;
    bool is_unsynced = false;
  };

  explicit OpenFileTable(std::unique_ptr<Folder> folder) : folder_(std::move(folder)) {}

  Folder& folder() const { return *folder_; }

  void add(Slot& slot) {
    const std::lock_guard lock(mutex_);
    make_room();
    open_.push_back(&slot);
  }
  void remove(Slot& slot) {
    const std::lock_guard lock(mutex_);
    std::erase(open_, &slot);
    if (writer_ == &slot) writer_ = nullptr;
  }

  Result<std::shared_ptr<File>> use(Slot& slot, FileUse how) {
    const std::lock_guard lock(mutex_);
    if (!slot.file) {
      make_room();
      auto file = folder_->open(slot.name);
      // The embedding program may have taken all other descriptors.
      while (!file && close_oldest()) file = folder_->open(slot.name);
      if (!file) return file;
      slot.file = *std::move(file);
    }
    std::erase(open_, &slot);
    open_.push_back(&slot);
    if (how == FileUse::change) slot.is_unsynced = true;
    if (how == FileUse::durable_write) writer_ = &slot;
    return slot.file;
  }
  void on_synced(Slot& slot) {
    const std::lock_guard lock(mutex_);
    slot.is_unsynced = false;
  }
  std::uint64_t size(const Slot& slot) {
    const std::lock_guard lock(mutex_);
    return slot.file ? slot.file->size() : slot.closed_size;
  }

 private:
  void make_room() {
    while (open_.size() >= open_files_max && close_oldest()) {
    }
  }
  bool close_oldest() {
    const auto oldest = std::find_if(open_.begin(), open_.end(), [this](const Slot* slot) {
      return !slot->is_unsynced && slot != writer_ && slot->file.use_count() == 1;
    });
    if (oldest == open_.end()) return false;
    (*oldest)->closed_size = std::exchange((*oldest)->file, nullptr)->size();
    open_.erase(oldest);
    return true;
  }

  const std::unique_ptr<Folder> folder_;
  std::mutex mutex_;         // Guards the rest, and the slots.
  std::vector<Slot*> open_;  // The least recently used comes first.
  const Slot* writer_ = nullptr;
};

class ReopeningFile final : public File {
 public:
  ReopeningFile(std::shared_ptr<OpenFileTable> table, std::string name, std::shared_ptr<File> file)
      : table_(std::move(table)), slot_{.name = std::move(name), .file = std::move(file)} {
    table_->add(slot_);
  }
  ~ReopeningFile() override { table_->remove(slot_); }

  Result<void> write_durably(std::uint64_t offset, ByteView bytes) override {
    return call<void>(FileUse::durable_write, &File::write_durably, offset, bytes);
  }
  Result<void> write(std::uint64_t offset, ByteView bytes) override {
    return call<void>(FileUse::change, &File::write, offset, bytes);
  }
  Result<void> sync() override {
    auto synced = call<void>(FileUse::change, &File::sync);
    if (synced) table_->on_synced(slot_);
    return synced;
  }
  Result<void> reserve(std::uint64_t bytes) override {
    return call<void>(FileUse::change, &File::reserve, bytes);
  }
  Result<void> clear(std::uint64_t bytes) override {
    return call<void>(FileUse::change, &File::clear, bytes);
  }
  Result<std::size_t> read(std::uint64_t offset, char* to, std::size_t size) const override {
    return call<std::size_t>(FileUse::read, &File::read, offset, to, size);
  }
  Result<std::size_t> read_disk(std::uint64_t offset, char* to, std::size_t size) const override {
    return call<std::size_t>(FileUse::read, &File::read_disk, offset, to, size);
  }
  std::uint64_t size() const override { return table_->size(slot_); }

 private:
  template <class T, class Method, class... Args>
  Result<T> call(FileUse how, Method method, Args... args) const {
    const auto file = table_->use(slot_, how);
    if (!file) return file.error();
    return ((**file).*method)(args...);
  }

  const std::shared_ptr<OpenFileTable> table_;
  mutable OpenFileTable::Slot slot_;
};

class BoundedFolder final : public Folder {
 public:
  explicit BoundedFolder(std::unique_ptr<Folder> folder)
      : table_(std::make_shared<OpenFileTable>(std::move(folder))), folder_(table_->folder()) {}

  Result<std::vector<std::string>> list() const override { return folder_.list(); }
  Result<std::shared_ptr<File>> create(const std::string& name) override {
    return wrap(name, folder_.create(name));
  }
  Result<std::shared_ptr<File>> open(const std::string& name) override {
    return wrap(name, folder_.open(name));
  }
  Result<void> rename(const std::string& from, const std::string& to) override {
    return folder_.rename(from, to);
  }
  Result<void> remove(const std::string& name) override { return folder_.remove(name); }
  Result<void> sync() override { return folder_.sync(); }
  std::string path(const std::string& name) const override { return folder_.path(name); }

 private:
  Result<std::shared_ptr<File>> wrap(const std::string& name, Result<std::shared_ptr<File>> file) {
    if (!file) return file;
    return std::shared_ptr<File>(std::make_shared<ReopeningFile>(table_, name, *std::move(file)));
  }

  const std::shared_ptr<OpenFileTable> table_;
  Folder& folder_;
};

}  // namespace

std::unique_ptr<Folder> bound_open_files(std::unique_ptr<Folder> folder) {
  return std::make_unique<BoundedFolder>(std::move(folder));
}

}  // namespace cluster::replog::journal
