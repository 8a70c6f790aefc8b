#include "agentlib/preparation/master_inputs.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "agentlib/files/disk_use.hpp"
#include "api/admin/awaited_response.hpp"
#include "api/model/stage_results.hpp"
#include "api/model/uploads.hpp"
#include "api/wire/file_messages.hpp"
#include "base/bytes/sha256.hpp"
#include "base/files/confined_directory.hpp"
#include "base/files/file_records.hpp"
#include "base/files/file_stream.hpp"
#include "base/text/json_writer.hpp"

namespace cluster::agentlib {
namespace {

Result<void> fetch_upload(const AskMasters& ask, const TaskId& task, const std::string& digest,
                          int file, const PrepareCall& call) {
  const auto read = [&](const std::string& checksum) -> Result<std::string> {
    auto chunk = read_task_input(ask, {.task = task.value(), .name = checksum}, call.cancel);
    if (chunk && sha256_hex(*chunk) != checksum)
      return Error{Errc::corrupt, "a chunk has the wrong checksum"};
    return chunk;
  };
  const auto manifest = read(digest);
  if (!manifest) return manifest.error();
  const auto checksums = decode_upload_manifest(*manifest);
  if (!checksums) return checksums.error();
  for (const std::string& checksum : *checksums) {
    call.on_progress("getting its uploads from the masters");
    const auto chunk = read(checksum);
    if (!chunk) return chunk.error();
    const auto data = decode_upload_chunk(*chunk);
    if (!data) return data.error();
    if (auto written = write_whole(file, data->view()); !written) return written;
  }
  return {};
}

Result<void> receive_upload(const OwnedFile& stream, const std::string& destination) {
  std::string problem;
  const auto complain = [&](const std::string& what) {
    if (problem.empty()) problem = what;
  };
  if (receive_files(stream.get(), {.path = destination, .takes_all_links = true}, complain))
    return {};
  return Error{problem.ends_with(std::strerror(ENOSPC)) ? Errc::disk_full : Errc::invalid_argument,
               problem};
}

// A path that is in the way would be so on every agent, so the task fails instead of moving on.
Error as_fault_of_task(Error error) {
  if (error.code == Errc::failed) error.code = Errc::invalid_argument;
  return error;
}

// An earlier upload or download may have left links, which must not lead out of the sandbox.
Result<void> unpack_upload(const OwnedFile& stream, const std::string& sandbox,
                           const std::string& path) {
  if (path.empty()) return receive_upload(stream, sandbox);
  auto root = ConfinedDirectory::open(sandbox);
  if (!root) return std::move(root).error();
  char kind = 0;
  if (::pread(stream.get(), &kind, 1, 0) == 1 && kind == FileRecord::directory) {
    const auto directory = root->open_directory(path);
    if (!directory) return as_fault_of_task(directory.error());
    return receive_upload(stream, "/proc/self/fd/" + std::to_string(directory->get()));
  }
  const auto place = root->find(path);
  if (!place) return as_fault_of_task(place.error());
  if (::unlinkat(place->directory, place->name.c_str(), 0) != 0 && errno != ENOENT &&
      errno != EISDIR)
    return as_fault_of_task(system_error("replace " + path, errno));
  return receive_upload(stream,
                        "/proc/self/fd/" + std::to_string(place->directory) + "/" + place->name);
}

Result<void> check_upload_fits(const OwnedFile& stream, const StageCopyRequest& request) {
  struct stat info {};
  if (::fstat(stream.get(), &info) != 0) return system_error("read it", errno);
  if (request.bytes_max == 0 ||
      disk_use(request.sandbox) + static_cast<std::uint64_t>(info.st_size) <= request.bytes_max)
    return {};
  return Error{Errc::too_large, "it does not fit into the task's disk of " +
                                    std::to_string(request.bytes_max >> 20) +
                                    " MB; ask for more `disk`"};
}

Result<std::string> text_of_results(const AskMasters& ask, const TaskSpec& task,
                                    const StageResults& results, const PrepareCall& call) {
  const auto known = task.command.environment.find(results.variable);
  if (known == task.command.environment.end()) {
    return read_task_input(
        ask, {.task = task.id.value(), .kind = wire::InputKind::results, .name = results.stage},
        call.cancel);
  }
  if (!results.wrap) return known->second;
  std::string entry;
  JsonWriter(entry).value(std::string_view(known->second));
  return "[" + entry + "]";
}

}  // namespace

Result<void> put_upload(const AskMasters& ask, Downloads& cache, const StageCopyRequest& request,
                        const Upload& upload, const PrepareCall& call) {
  // All roles share the cache. The masters have checked that the role of the job has this digest.
  const auto stream = cache.open_cached(
      "upload-" + sha256_hex(upload.digest), call,
      [ask, task = request.task.task, digest = upload.digest](int file, const PrepareCall& job) {
        return fetch_upload(ask, task, digest, file, job);
      });
  Result<void> done = stream ? check_upload_fits(*stream, request) : stream.error();
  if (done) done = unpack_upload(*stream, request.sandbox, path_of(upload));
  if (done) return done;
  return Error{done.error().code,
               "cannot get the upload " + upload.source + ": " + done.error().context};
}

Result<void> put_results(const AskMasters& ask, const TaskSpec& task, const std::string& sandbox,
                         const PrepareCall& call) {
  auto root = ConfinedDirectory::open(sandbox);
  if (!root) return std::move(root).error();
  for (const StageResults& results : task.settings.results_from) {
    const auto text = text_of_results(ask, task, results, call);
    if (!text)
      return Error{text.error().code, "cannot get the results of stage " + results.stage + ": " +
                                          text.error().context};
    const std::string path = std::string(results_directory) + "/" + results.stage;
    const auto place = root->find(path);
    if (!place) return as_fault_of_task(place.error());
    ::unlinkat(place->directory, place->name.c_str(), 0);
    const OwnedFile file(::openat(place->directory, place->name.c_str(),
                                  O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644));
    if (!file) return as_fault_of_task(system_error("create " + path, errno));
    if (auto written = write_whole(file.get(), *text); !written) return written;
  }
  return {};
}

}  // namespace cluster::agentlib
