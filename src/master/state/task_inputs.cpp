#include "master/state/task_inputs.hpp"

#include <algorithm>
#include <map>
#include <string_view>

#include "api/model/uploads.hpp"

namespace cluster::registry {

bool has_reachable_outputs(const ClusterState& state, const JobTask& task) {
  const AgentRecord* agent = task.output->agent ? state.find(task.output->agent) : nullptr;
  return agent != nullptr && agent->state == AgentRecord::State::registered;
}

std::vector<std::string> documents_of_upload(const ClusterState& state,
                                             const std::string& manifest) {
  const DocumentRecord* stored = state.documents().get(manifest);
  if (stored == nullptr) return {};
  const auto checksums = decode_upload_manifest(decode_stored_chunk(stored->value.view()).chunk);
  if (!checksums) return {};
  const std::string role = manifest.substr(0, manifest.rfind('/') + 1);
  std::vector<std::string> names{manifest};
  for (const std::string& checksum : *checksums) names.push_back(role + checksum);
  return names;
}

std::string line_of_upload_removal(const DocumentRecord& chunk) {
  return "\n" + std::to_string(chunk.revision) + " " + chunk.name;
}

bool is_listed_for_removal(const ClusterState& state, const DocumentRecord& chunk) {
  const DocumentRecord* list = state.documents().get(upload_removals_document);
  return list != nullptr &&
         list->value.view().find(line_of_upload_removal(chunk)) != std::string_view::npos;
}

bool is_chunk_stored(const ClusterState& state, const std::string& name) {
  const DocumentRecord* chunk = state.documents().get(name);
  return chunk != nullptr && !is_listed_for_removal(state, *chunk);
}

Result<void> check_uploads(const ClusterState& state, const JobSpec& job) {
  std::map<std::string_view, const Upload*> uploads;
  for (const StageSpec& stage : job.stages) {
    for (const Upload& upload : stage.settings.uploads) uploads.emplace(upload.digest, &upload);
  }
  // Each upload has a manifest and a last chunk that is not full.
  constexpr std::size_t chunks_max = job_upload_size_max / upload_chunk_size + 2 * job_uploads_max;
  const auto is_stored = [&](const std::string& name) { return is_chunk_stored(state, name); };
  std::size_t chunks = 0;
  for (const auto& [digest, upload] : uploads) {
    const std::string what = "the upload \"" + upload->source + "\" ";
    if (digest.empty()) {
      return Error{
          Errc::invalid_argument,
          what +
              "was not sent; use `cluster submit` or `cluster deploy` on the machine that has it"};
    }
    const auto names = documents_of_upload(state, document_of_chunk(role_of(job), digest));
    if (names.empty() || !std::ranges::all_of(names, is_stored)) {
      return Error{Errc::not_found,
                   what +
                       "is not stored for this job's role, or not any more; submit the job again "
                       "with its files, and without a `digest`"};
    }
    chunks += names.size();
    if (chunks > chunks_max || uploads.size() > job_uploads_max) {
      return Error{Errc::too_large, "a job may have " + std::to_string(job_uploads_max) +
                                        " uploads of " + std::to_string(job_upload_size_max >> 20) +
                                        " MiB together"};
    }
  }
  return {};
}

}  // namespace cluster::registry
