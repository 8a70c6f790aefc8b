#include "client/migration/export_files.hpp"

#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "base/files/file_stream.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::transfers {
namespace {

Result<void> unpack_exported_upload(const std::filesystem::path& path, const std::string& stream) {
  std::error_code ignored;
  std::filesystem::create_directories(path.parent_path(), ignored);
  const agentlib::OwnedFile memory(::memfd_create("upload", MFD_CLOEXEC));
  if (!memory || agentlib::write_all(memory.get(), stream) != 0 ||
      ::lseek(memory.get(), 0, SEEK_SET) != 0)
    return agentlib::system_error("allocate memory for an upload", errno);
  std::string problem;
  if (agentlib::receive_files(memory.get(), {.path = path.string(), .takes_all_links = true},
                              [&](const std::string& what) { problem = what; }))
    return {};
  return Error{Errc::failed, "cannot write " + path.string() + ": " + problem};
}

}  // namespace

Result<void> write_export(const std::string& directory,
                          const std::map<std::string, std::string>& job_files,
                          const std::map<std::string, std::string>& uploads) {
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  if (error) return agentlib::system_error("create " + directory, error.value());
  if (!std::filesystem::is_empty(directory, error))
    return Error{Errc::already_exists, directory + " is not empty; name a new directory"};
  // Job files have the values of variables, and uploads keep their own modes.
  if (::chmod(directory.c_str(), 0700) != 0)
    return agentlib::system_error("close " + directory + " to other users", errno);
  for (const auto& [path, stream] : uploads) {
    if (auto done = unpack_exported_upload(directory + "/" + path, stream); !done) return done;
  }
  for (const auto& [name, text] : job_files) {
    const bool is_plain = name.find('/') == std::string::npos;
    const int code =
        is_plain ? agentlib::write_file(directory, name, text, {.exclusive = true}) : EINVAL;
    const std::string path = directory + "/" + name;
    if (code != 0 || ::chmod(path.c_str(), 0600) != 0)
      return agentlib::system_error("write " + path, code != 0 ? code : errno);
  }
  return {};
}

}  // namespace cluster::transfers
