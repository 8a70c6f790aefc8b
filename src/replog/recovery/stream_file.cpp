#include "replog/recovery/stream_file.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

namespace cluster::replog {
namespace {

Error stream_file_error(const std::string& what, const std::string& path) {
  const char* why = std::strerror(errno);
  return Error{Errc::storage, "cannot " + what + " " + path + ": " + why};
}

}  // namespace

Result<std::unique_ptr<StreamFile>> StreamFile::create(const std::string& path) {
  std::error_code ignored;
  if (std::filesystem::exists(path, ignored)) {
    return Error{Errc::already_exists, path + " is there already; name another file"};
  }
  const std::string writing = path + ".writing";
  const int fd = ::open(writing.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return stream_file_error("create", writing);
  if (::flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    ::close(fd);
    return Error{Errc::already_exists, path + " is being written; name another file"};
  }
  auto file = std::make_unique<StreamFile>(path, fd);
  if (::ftruncate(fd, 0) != 0) return stream_file_error("truncate", writing);
  return file;
}

StreamFile::StreamFile(std::string path, int fd)
    : path_(std::move(path)), writing_(path_ + ".writing"), fd_(fd) {}

StreamFile::~StreamFile() {
  if (fd_ < 0) return;
  ::close(fd_);
  ::unlink(writing_.c_str());
}

Result<void> StreamFile::write(ByteView bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(fd_, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return stream_file_error("write", writing_);
    bytes.remove_prefix(static_cast<std::size_t>(written));
    size_ += static_cast<std::uint64_t>(written);
  }
  return {};
}

Result<void> StreamFile::overwrite_start(ByteView bytes) {
  if (::pwrite(fd_, bytes.data(), bytes.size(), 0) == static_cast<ssize_t>(bytes.size())) return {};
  return stream_file_error("write", writing_);
}

Result<void> StreamFile::finish() {
  if (::fsync(fd_) != 0) return stream_file_error("sync", writing_);
  if (::rename(writing_.c_str(), path_.c_str()) != 0) return stream_file_error("rename", writing_);
  ::close(std::exchange(fd_, -1));
  const std::string folder =
      std::filesystem::absolute(std::filesystem::path(path_)).parent_path().string();
  const int names = ::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (names < 0) return stream_file_error("open", folder);
  const bool is_synced = ::fsync(names) == 0;
  ::close(names);
  return is_synced ? Result<void>{} : stream_file_error("sync", folder);
}

Result<std::unique_ptr<StreamFileReader>> StreamFileReader::open(const std::string& path) {
  auto reader = std::make_unique<StreamFileReader>(path);
  if (!reader->file_) return stream_file_error("open", path);
  return reader;
}

Result<Bytes> StreamFileReader::read(std::size_t bytes_max) {
  std::string bytes(bytes_max, '\0');
  file_.read(bytes.data(), static_cast<std::streamsize>(bytes_max));
  if (file_.bad()) return stream_file_error("read", path_);
  bytes.resize(static_cast<std::size_t>(file_.gcount()));
  return Bytes(std::move(bytes));
}

}  // namespace cluster::replog
