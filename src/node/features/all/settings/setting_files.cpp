// Reads and writes node.conf, and reads the files that settings name.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <utility>

#include "base/files/whole_file.hpp"
#include "cluster/text.hpp"
#include "node/features/all/settings/conversion.hpp"
#include "runtime/net/socket.hpp"

namespace cluster {
namespace {

// Writes the text, if there is any, and syncs the file or directory. Returns 0 or an errno.
int write_and_sync(const std::string& path, int flags, mode_t mode, std::string_view text) {
  const int file = ::open(path.c_str(), flags | O_CLOEXEC, mode);
  if (file < 0) return errno;
  int code = agentlib::write_all(file, text);
  if (code == 0 && ::fsync(file) != 0) code = errno;
  ::close(file);
  return code;
}

Result<std::string> decode_setting_file(const std::string& path, std::string bytes) {
  auto text = decode_text(std::move(bytes));
  if (!text) return node::wrong_settings(path + ":" + text.error().context);
  return text;
}

}  // namespace

Result<std::string> node::read_setting_file(const std::string& path) {
  constexpr std::size_t size_max = 16 << 20;
  errno = EFBIG;  // Every other failure sets it.
  auto bytes = path == "-" ? agentlib::read_rest(STDIN_FILENO, size_max)
                           : agentlib::read_file(path, size_max);
  if (bytes) return *std::move(bytes);
  const std::string why = net::describe_errno(errno);
  return wrong_settings(path + ": cannot be read: " + why);
}

Result<std::string> node::read_secret_file(const std::string& path) {
  auto secret = read_setting_file(path);
  if (secret && (secret->starts_with("\xef\xbb\xbf") || secret->starts_with("\xff\xfe") ||
                 secret->starts_with("\xfe\xff")))
    secret = decode_setting_file(path, *secret);
  while (secret && (secret->ends_with('\n') || secret->ends_with('\r'))) secret->pop_back();
  return secret;
}

Result<NodeSettings> NodeSettings::load(const std::string& directory, NodeKind kind) {
  const std::string path = directory + "/node.conf";
  if (::access(path.c_str(), F_OK) != 0 && errno == ENOENT) return NodeSettings(kind);
  auto text = node::read_setting_file(path);
  if (text) text = decode_setting_file(path, *text);
  if (!text) return text.error();
  auto settings = parse(*text, kind);
  if (!settings) return node::wrong_settings(path + ": " + settings.error().context);
  return settings;
}

Result<void> NodeSettings::save(const std::string& directory, const std::string& file) const {
  const node::SettingTable table(kind_);
  mode_t mode = 0644;
  for (const auto& [name, texts] : values_) {
    const auto row = table.find(name);
    for (const std::string& text : texts) {
      if (!row || (*row)->without_secret(text) != text) mode = 0600;
    }
  }
  const std::string path = directory + "/" + file;
  const std::string draft = path + ".new";
  ::unlink(draft.c_str());  // In a copy, it may be a hard link to the original's file.
  int code = write_and_sync(draft, O_WRONLY | O_CREAT | O_EXCL, mode, to_string());
  // If root changes a user's node, that user must still be able to read the file.
  struct stat former {};
  if (code == 0 && ::geteuid() == 0 && ::stat(path.c_str(), &former) == 0 && former.st_uid != 0 &&
      ::lchown(draft.c_str(), former.st_uid, former.st_gid) != 0)
    code = errno;
  if (code == 0 && ::rename(draft.c_str(), path.c_str()) != 0) code = errno;
  if (code == 0) code = write_and_sync(directory, O_RDONLY, 0, {});
  if (code == 0) return {};
  ::unlink(draft.c_str());
  return Error{code == EACCES || code == EPERM ? Errc::permission : Errc::storage,
               "cannot write " + path + ": " + net::describe_errno(code)};
}

}  // namespace cluster
