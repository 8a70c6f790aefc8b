#include "client/transfers/uploads.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <map>
#include <utility>

#include "api/model/uploads.hpp"
#include "base/bytes/sha256.hpp"
#include "base/files/file_stream.hpp"
#include "base/files/owned_file.hpp"

namespace cluster::transfers {
namespace {

// Returns the chunks of the file stream of a file, or of the contents of a directory. Subtracts the
// stream's size from `size_max`.
Result<std::vector<Bytes>> read_upload(const std::filesystem::path& source, std::size_t& size_max) {
  // The file cannot grow, so reading stops at the limit.
  const agentlib::OwnedFile memory(::memfd_create("upload", MFD_CLOEXEC | MFD_ALLOW_SEALING));
  if (!memory || ::ftruncate(memory.get(), static_cast<off_t>(size_max)) != 0 ||
      ::fcntl(memory.get(), F_ADD_SEALS, F_SEAL_GROW) != 0) {
    return agentlib::system_error("allocate memory for an upload", errno);
  }
  std::error_code ignored;
  const auto path = std::filesystem::is_directory(source, ignored) ? source / "." : source;
  std::string problem;
  const bool is_complete =
      agentlib::send_files(path.string(), memory.get(), [&](const std::string& what) {
        if (problem.empty()) problem = what;
      });
  if (!problem.empty()) return Error{Errc::invalid_argument, "uploads: " + problem};
  if (!is_complete) {
    return Error{Errc::too_large,
                 fmt::format("uploads: with {}, the job's files have over {} MiB; use `downloads`, "
                             "a volume or an image for large data",
                             source.string(), job_upload_size_max >> 20)};
  }
  size_max -= static_cast<std::size_t>(::lseek(memory.get(), 0, SEEK_CUR));
  return split_written(memory.get());
}

Result<void> check_upload_paths(const StageSpec& stage) {
  std::map<std::string, std::string> sources;
  for (const Upload& upload : stage.settings.uploads) {
    const auto& [path, source] = *sources.emplace(path_of(upload), upload.source).first;
    if (path.empty() || source == upload.source) continue;
    return Error{
        Errc::invalid_argument,
        fmt::format("uploads: {} and {} would both be {}; give one another path, as in SOURCE:PATH",
                    source, upload.source, path)};
  }
  return {};
}

}  // namespace

Result<std::vector<Bytes>> pack_uploads(JobSpec& job, const std::string& directory) {
  std::vector<Bytes> chunks;
  std::map<std::string, std::string> digests;  // By source.
  std::size_t left = job_upload_size_max;
  for (StageSpec& stage : job.stages) {
    if (auto checked = check_upload_paths(stage); !checked) return std::move(checked).error();
    for (Upload& upload : stage.settings.uploads) {
      if (!upload.digest.empty()) continue;
      std::string& digest = digests[upload.source];
      if (digests.size() > job_uploads_max) {
        return Error{
            Errc::too_large,
            fmt::format("uploads: a job may have {}; name a directory instead of its files",
                        job_uploads_max)};
      }
      if (digest.empty()) {
        const auto parts = read_upload(std::filesystem::path(directory) / upload.source, left);
        if (!parts) return parts.error();
        chunks.insert(chunks.end(), parts->begin(), parts->end());
        digest = sha256_hex(chunks.back().view());
      }
      upload.digest = digest;
    }
  }
  return chunks;
}

Result<std::vector<Bytes>> split_written(int file) {
  const auto size = static_cast<std::size_t>(::lseek(file, 0, SEEK_CUR));
  void* stream = ::mmap(nullptr, size, PROT_READ, MAP_SHARED | MAP_POPULATE, file, 0);
  if (stream == MAP_FAILED) return agentlib::system_error("read an upload", errno);
  std::vector<Bytes> chunks = split_upload(ByteView(static_cast<const char*>(stream), size));
  ::munmap(stream, size);
  return chunks;
}

}  // namespace cluster::transfers
