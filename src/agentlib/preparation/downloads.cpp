#include "agentlib/preparation/downloads.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <string_view>

#include "agentlib/container/confinement.hpp"
#include "agentlib/files/decompressed.hpp"
#include "agentlib/files/disk_use.hpp"
#include "agentlib/files/host_file.hpp"
#include "agentlib/files/unpack.hpp"
#include "agentlib/files/web_request.hpp"
#include "agentlib/preparation/single_file.hpp"
#include "base/bytes/sha256.hpp"
#include "base/files/confined_directory.hpp"
#include "base/files/subprocess.hpp"
#include "base/files/whole_file.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"

namespace cluster::agentlib {

namespace fs = std::filesystem;

namespace {

constexpr const char* abandoned_folder = "/abandoned";

std::string scheme_of(const std::string& url) {
  const std::size_t end = url.find("://");
  return end == std::string::npos ? std::string() : url.substr(0, end);
}

// The address without its secrets, for messages: a password, or a signature after the "?".
std::string public_url(const std::string& full) {
  const std::string url = full.substr(0, full.find_first_of("?#"));
  const std::size_t begin = url.find("://");
  if (begin == std::string::npos) return url;
  const std::size_t at = url.substr(0, url.find('/', begin + 3)).rfind('@');
  return at == std::string::npos ? url : url.substr(0, begin + 3) + url.substr(at + 1);
}

// Returns the last part of the path: "data.csv" of "http://host/files/data.csv?version=3".
std::string name_of(const std::string& url) {
  const std::string path = url.substr(0, url.find_first_of("?#"));
  const std::string name = path.substr(path.rfind('/') + 1);
  return path.ends_with("://" + name) ? std::string() : name;
}

bool has_same_source(const Download& a, const Download& b) {
  return a.url == b.url && a.sha256 == b.sha256 && a.cache == b.cache;
}

// Opens the file again, with a position of its own.
OwnedFile reopen(const OwnedFile& file) {
  return OwnedFile(
      ::open(("/proc/self/fd/" + std::to_string(file.get())).c_str(), O_RDONLY | O_CLOEXEC));
}

Result<void> check_sum(const OwnedFile& file, const std::string& expected,
                       const std::stop_token& cancel) {
  if (expected.empty()) return {};
  Sha256 sum;
  std::vector<char> buffer(256 << 10);
  OwnedFile own = reopen(file);
  const ByteSource source = read_from(own.get());
  for (;;) {
    auto count = source(buffer.data(), buffer.size(), cancel);
    if (!count) return std::move(count).error();
    if (*count == 0) break;
    sum.add({buffer.data(), *count});
  }
  const std::string found = sum.hex();
  if (found == lower_case(expected)) return {};
  return Error{Errc::corrupt, "its checksum is " + found + ", not the expected " + expected};
}

bool has_control_characters(std::string_view text) {
  return std::any_of(text.begin(), text.end(),
                     [](char c) { return static_cast<unsigned char>(c) <= ' ' || c == 0x7f; });
}

Error exceeds_task_disk(std::uint64_t bytes_max) {
  return {Errc::too_large, "it does not fit into the task's disk of " +
                               std::to_string(bytes_max >> 20) + " MB; ask for more `disk`"};
}

Result<void> check_status(const net::WebAnswer& answer) {
  if (answer.status < 400) return {};
  return Error{answer.is_refusal() ? Errc::not_found : Errc::unreachable,
               "The requested URL returned error: " + std::to_string(answer.status)};
}

// Returns 0 if the server does not say it.
std::uint64_t size_of(const net::WebAnswer& head) {
  std::string_view text = head.header("content-length");
  return take_number<std::uint64_t>(text).value_or(0);
}

Result<void> copy_to(ConfinedDirectory& root, const std::string& path, const OwnedFile& file,
                     mode_t mode) {
  if (path.empty()) {
    return Error{Errc::invalid_argument, "its URL has no file name: set `path`"};
  }
  auto place = root.find(path);
  if (!place) return std::move(place).error();
  ::unlinkat(place->directory, place->name.c_str(), 0);
  const OwnedFile copy(::openat(place->directory, place->name.c_str(),
                                O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!copy) return path_error("create " + path, errno);
  const OwnedFile source = reopen(file);
  if (auto copied = copy_contents(source.get(), copy.get()); !copied) return copied;
  ::fchmod(copy.get(), mode);
  return {};
}

}  // namespace

Downloads::Downloads(DownloadOptions options) : options_(std::move(options)) {
  std::error_code ignored;
  // `clean` deletes what an earlier agent has left, because large files take long.
  const std::string partial = options_.directory + "/partial";
  std::error_code error;
  fs::rename(partial, options_.directory + abandoned_folder, error);
  if (error) fs::remove_all(partial, ignored);
  for (const char* name : {"/partial", "/files", "/etags"}) {
    fs::create_directories(options_.directory + name, ignored);
  }
  ::chmod(options_.directory.c_str(), 0700);
}

Result<void> Downloads::put_all(const std::vector<Download>& downloads, const std::string& sandbox,
                                std::uint64_t bytes_max, const PrepareCall& call,
                                const TaskUser& reader, bool is_confined) {
  OpenedFile file;
  const Download* previous = nullptr;
  const auto put_next = [&](const Download& download) -> Result<void> {
    if (previous == nullptr || !has_same_source(*previous, download)) {
      file.reset();  // The next one may need its space.
      auto opened = open(download, bytes_max, reader, is_confined, call);
      if (!opened) return std::move(opened).error();
      file = *std::move(opened);
    }
    previous = &download;
    const std::uint64_t left = bytes_max - std::min(bytes_max, disk_use(sandbox, call.cancel));
    struct stat info {};
    if (::fstat(file->get(), &info) != 0) return system_error("read it", errno);
    const bool is_copied = !download.extract || download.keep_archive;
    if (left == 0 || (is_copied && static_cast<std::uint64_t>(info.st_size) > left))
      return exceeds_task_disk(bytes_max);
    return place(download, *file, sandbox, left, call);
  };
  for (const Download& download : downloads) {
    auto done = put_next(download);
    if (done) continue;
    Error error = std::move(done).error();
    if (error.code != Errc::cancelled) {
      error.context = "cannot download " + public_url(download.url) + ": " + error.context;
    }
    return error;
  }
  return {};
}

Result<OwnedFile> Downloads::open_cached(const std::string& name, const PrepareCall& call,
                                         const Fill& fill) {
  const auto opened =
      jobs_.run(name, call, [this, name, fill](const PrepareCall& job) -> Result<OpenedFile> {
        const std::string cached = options_.directory + "/files/" + name;
        auto file = std::make_shared<OwnedFile>(::open(cached.c_str(), O_RDONLY | O_CLOEXEC));
        if (*file) {
          ::futimens(file->get(), nullptr);
          return file;
        }
        const std::string partial = options_.directory + "/partial/" + std::to_string(++partials_);
        *file = OwnedFile(::open(partial.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
        if (!*file) return system_error("create " + partial, errno);
        auto done = fill(file->get(), job);
        if (done && (::fsync(file->get()) != 0 || ::rename(partial.c_str(), cached.c_str()) != 0))
          done = system_error("keep " + cached, errno);
        if (done) return file;
        ::unlink(partial.c_str());
        return std::move(done).error();
      });
  if (!opened) return opened.error();
  OwnedFile own = reopen(**opened);
  if (!own) return system_error("open " + name, errno);
  return own;
}

Result<void> Downloads::place(const Download& download, const OwnedFile& file,
                              const std::string& sandbox, std::uint64_t bytes_max,
                              const PrepareCall& call) const {
  auto root = ConfinedDirectory::open(sandbox);
  if (!root) return std::move(root).error();
  const std::string name = name_of(download.url);
  if (!download.extract) {
    const std::string path = download.path.empty() ? name : download.path;
    return copy_to(*root, path, file, download.executable ? 0755 : 0644);
  }
  call.on_progress("unpacking " + public_url(download.url));
  const std::string path = download.path.empty() ? name : download.path + "/" + name;
  if (is_single_file(name, file, call.cancel)) {
    return unpack_single_file(file, *root, path, download, bytes_max, call.cancel);
  }
  if (download.keep_archive) {
    if (name.empty()) {
      return Error{Errc::invalid_argument, "its URL has no file name, so the archive cannot stay"};
    }
    if (auto copied = copy_to(*root, path, file, 0644); !copied) return copied;
  }
  if (download.path.empty()) return unpack_archive(file, sandbox, bytes_max, call.cancel);
  auto plain = plain_path(download.path);
  if (!plain) return std::move(plain).error();
  auto below = root->open_directory(*plain);
  if (!below) return std::move(below).error();
  const std::string directory = "/proc/self/fd/" + std::to_string(below->get());
  return unpack_archive(file, directory, bytes_max, call.cancel);
}

Result<Downloads::OpenedFile> Downloads::open(const Download& download, std::uint64_t bytes_max,
                                              const TaskUser& reader, bool is_confined,
                                              const PrepareCall& call) {
  const std::string scheme = scheme_of(download.url);
  if (scheme.empty() || scheme == "file") {
    const std::string path = scheme.empty() ? download.url : download.url.substr(7);
    auto file = open_host_file(path, options_.host_paths, reader);
    if (!file) return std::move(file).error();
    std::error_code error;
    const fs::path opened = fs::read_symlink("/proc/self/fd/" + std::to_string(file->get()), error);
    if (is_confined && !is_visible_when_confined(opened, options_.confinement))
      return not_allowed(path);
    struct stat info {};
    if (::fstat(file->get(), &info) == 0 && S_ISDIR(info.st_mode)) {
      return Error{Errc::invalid_argument, "it is a directory; use a volume, or pack it as a tar"};
    }
    auto checked = check_sum(*file, download.sha256, call.cancel);
    if (!checked) return std::move(checked).error();
    return std::make_shared<OwnedFile>(*std::move(file));
  }
  if (scheme != "http" && scheme != "https" && !options_.schemes.contains(scheme)) {
    return Error{Errc::invalid_argument,
                 "this agent does not know \"" + scheme + "://\"; it knows http, https and file"};
  }
  const std::string key =
      sha256_hex(download.url + "\n" + lower_case(download.sha256) +
                 (download.cache ? "" : "\nnot cached") + (is_confined ? "\nconfined" : ""));
  // The limit of one task must not fail the transfer of another.
  return jobs_.run(key + std::to_string(bytes_max), call,
                   [this, download, key, is_confined, bytes_max](const PrepareCall& job) {
                     return fetch(download, key, is_confined, bytes_max, job);
                   });
}

// Returns the cached file if it is current, and transfers it otherwise.
Result<Downloads::OpenedFile> Downloads::fetch(const Download& download, const std::string& key,
                                               bool is_confined, std::uint64_t bytes_max,
                                               const PrepareCall& call) {
  const std::string cached = options_.directory + "/files/" + key;
  const std::string partial = options_.directory + "/partial/" + std::to_string(++partials_);
  auto known = std::make_shared<OwnedFile>(::open(cached.c_str(), O_RDONLY | O_CLOEXEC));
  if (*known) ::utimensat(AT_FDCWD, cached.c_str(), nullptr, 0);
  if (*known && !download.sha256.empty()) return known;

  std::string etag = *known ? read_file(options_.directory + "/etags/" + key).value_or("") : "";
  auto transferred = transfer(download, partial, etag, is_confined, bytes_max, call);
  if (!transferred) {
    ::unlink(partial.c_str());
    return std::move(transferred).error();
  }
  auto file = std::make_shared<OwnedFile>(::open(partial.c_str(), O_RDONLY | O_CLOEXEC));
  if (!*file) return known;  // Nothing was sent, because the cached version is current.
  transfers_ += 1;
  if (auto checked = check_sum(*file, download.sha256, call.cancel); !checked) {
    ::unlink(partial.c_str());
    return std::move(checked).error();
  }
  // Without a checksum or a version, nobody could tell whether a cached file is current.
  const bool is_kept = download.cache && (!download.sha256.empty() || !etag.empty());
  ::unlink((options_.directory + "/etags/" + key).c_str());
  if (!is_kept) {
    ::unlink(partial.c_str());
    return file;
  }
  // After a power loss, a cached file must be complete or absent.
  if (::fsync(file->get()) != 0 || ::rename(partial.c_str(), cached.c_str()) != 0) {
    return system_error("keep " + cached, errno);
  }
  if (download.sha256.empty()) {
    write_file(options_.directory + "/etags", key, etag, {});
  }
  return file;
}

// Writes the file to `partial`, or nothing if the server says that `etag` is the current version.
Result<void> Downloads::transfer(const Download& download, const std::string& partial,
                                 std::string& etag, bool is_confined, std::uint64_t bytes_max,
                                 const PrepareCall& call) {
  const std::string shown = public_url(download.url);
  call.on_progress("downloading " + shown);
  OwnedFile file(::open(partial.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!file) return system_error("create " + partial, errno);
  const auto own = options_.schemes.find(scheme_of(download.url));
  if (own != options_.schemes.end()) {
    etag.clear();
    return own->second(download.url, partial, call);
  }
  if (has_control_characters(download.url)) {
    return Error{Errc::invalid_argument, "a URL must not contain spaces or control characters"};
  }
  std::uint64_t received = 0;
  std::uint64_t reported = 0;
  auto take = [&](std::string_view data, const net::WebAnswer& head) -> Result<void> {
    if (auto checked = check_status(head); !checked) return checked;
    received += data.size();
    const std::uint64_t size = size_of(head);
    if (std::max(received, size) > options_.bytes_max) {
      return Error{Errc::too_large, "it is larger than the agent's limit of " +
                                        std::to_string(options_.bytes_max >> 20) + " MB"};
    }
    if (std::max(received, size) > bytes_max) return exceeds_task_disk(bytes_max);
    if (received - reported >= 1 << 20) {
      if (options_.is_full && options_.is_full()) {
        return Error{Errc::disk_full, "there is no room for it on the agent's disk"};
      }
      reported = received;
      std::string progress = "downloading " + shown + ", " + std::to_string(received >> 20);
      if (size > 0) progress += " of " + std::to_string(size >> 20);
      call.on_progress(progress + " MB");
    }
    return write_whole(file.get(), data);
  };
  net::WebRequest request = request_for(download.url);
  if (!etag.empty()) request.headers.push_back("If-None-Match: " + etag);
  request.redirects_max = 10;
  if (is_confined) {
    block_ranges_and_machine(request, options_.confinement.blocked_ranges, options_.task_ports);
    block_random_ports(request, options_.task_hosts_file);
  }
  request.connect_time_max = std::chrono::seconds(20);
  request.silence_max = std::chrono::seconds(60);
  request.take = take;
  request.has_detailed_errors = true;
  const auto answer = net::send(std::move(request), call.cancel);
  if (!answer && answer.error().code == Errc::permission) {
    return Error{Errc::permission,
                 "a confined task cannot download from metadata services, other tasks, or the "
                 "loopback interface of its agent"};
  }
  if (!answer) return answer.error();
  if (auto checked = check_status(*answer); !checked) return checked;
  if (answer->status == 304) {
    ::unlink(partial.c_str());
    return {};
  }
  etag = answer->header("etag");
  return {};
}

Result<void> Downloads::unpack_archive(const OwnedFile& file, const std::string& directory,
                                       std::uint64_t bytes_max,
                                       const std::stop_token& cancel) const {
  OwnedFile own = reopen(file);
  char magic[4] = {};
  const bool is_zip = ::pread(own.get(), magic, sizeof magic, 0) == sizeof magic &&
                      std::string_view(magic, 2) == "PK";
  std::unique_ptr<Subprocess> converter;
  ByteSource source = read_from(own.get());
  if (is_zip) {
    // bsdtar turns the archive into a tar archive, in a process of its own.
    auto started = Subprocess::start(
        {.arguments = {"bsdtar", "-c", "-f", "-", "--format", "gnutar", "@/dev/stdin"},
         .input = own.get()});
    if (!started && started.error().code == Errc::unsupported) {
      return Error{Errc::unsupported,
                   "zip archives need the program bsdtar, which is not installed "
                   "on the agent's machine (package libarchive-tools)"};
    }
    if (!started) return std::move(started).error();
    converter = *std::move(started);
    source = read_from(converter->output());
  }
  auto stream = Decompressed::open(std::move(source), cancel);
  if (!stream) return std::move(stream).error();
  TarReader archive([&](char* to, std::size_t size) { return (*stream)->read(to, size, cancel); });
  const UnpackOptions options{
      .bytes_max = bytes_max, .look = [&]() -> Result<void> {
        if (!options_.is_full || !options_.is_full()) return {};
        return Error{Errc::disk_full, "there is no room for its contents on the agent's disk"};
      }};
  auto size = unpack(archive, directory, options);
  if (!size && size.error().code != Errc::corrupt) return std::move(size).error();
  if (auto finished = (*stream)->finish(cancel); !finished) return finished;
  if (converter) {
    if (auto done = converter->finish(); !done) return Error{Errc::corrupt, done.error().context};
  }
  return size ? Result<void>() : std::move(size).error();
}

void Downloads::clean(std::chrono::system_clock::time_point now,
                      const std::function<bool()>& has_room) {
  struct CachedFile {
    std::string key;
    std::uint64_t bytes = 0;
    std::chrono::system_clock::time_point used_at;
  };
  std::vector<CachedFile> files;
  std::uint64_t total = 0;
  std::error_code error;
  fs::remove_all(options_.directory + abandoned_folder, error);
  for (fs::directory_iterator at(options_.directory + "/files", error), last; !error && at != last;
       at.increment(error)) {
    struct stat info {};
    if (::stat(at->path().c_str(), &info) != 0) continue;
    files.push_back({.key = at->path().filename().string(),
                     .bytes = static_cast<std::uint64_t>(info.st_size),
                     .used_at = std::chrono::system_clock::from_time_t(info.st_mtime)});
    total += files.back().bytes;
  }
  std::sort(files.begin(), files.end(),
            [](const CachedFile& a, const CachedFile& b) { return a.used_at < b.used_at; });
  for (const CachedFile& file : files) {
    const bool is_old = file.used_at + options_.age_max <= now;
    if (!is_old && total <= options_.bytes_max && (!has_room || has_room())) return;
    ::unlink((options_.directory + "/files/" + file.key).c_str());
    ::unlink((options_.directory + "/etags/" + file.key).c_str());
    total -= file.bytes;
  }
}

}  // namespace cluster::agentlib
