#include "client/migration/cluster_site.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <map>
#include <utility>

#include "api/model/built_images.hpp"
#include "api/model/job.hpp"
#include "api/model/uploads.hpp"
#include "api/rules/workloads.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/exec_messages.hpp"
#include "api/wire/file_messages.hpp"
#include "api/wire/input_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "base/reasons/statement.hpp"
#include "client/images/build.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/migration/api_records.hpp"
#include "client/steps/in_parallel.hpp"
#include "client/volumes/volume_work.hpp"

namespace cluster::calls {
namespace {

constexpr Duration urgent_request_max = std::chrono::seconds(3);
constexpr Duration image_pull_max = std::chrono::hours(1);
constexpr Duration copy_progress_interval = std::chrono::seconds(10);

Result<backups::Part> volume_on_agent(const Call& call, const std::string& name,
                                      const std::string& agent) {
  const auto found = find_target_agent(call, agent);
  if (!found) return found.error();
  return part_of(VolumePlace{.row = {.name = name}, .agent = *found});
}

}  // namespace

Result<std::vector<Bytes>> read_upload_chunks(const Call& call, const std::string& project,
                                              const std::string& role, const std::string& digest) {
  std::vector<std::string> checksums{digest};
  std::vector<Bytes> chunks;
  while (chunks.size() < checksums.size()) {
    const wire::DescribeProject request{.project = project,
                                        .chunk = document_of_chunk(role, checksums[chunks.size()])};
    const auto chunk = call.ask<wire::LogChunk>(request).get();
    if (!chunk) return chunk.error();
    chunks.push_back(chunk->data);
    if (chunks.size() > 1) continue;
    const auto listed = decode_upload_manifest(chunk->data.view());
    if (!listed) return listed.error();
    checksums.insert(checksums.end(), listed->begin(), listed->end());
  }
  return chunks;
}

Result<std::string> read_upload(const Call& call, const std::string& project,
                                const std::string& role, const std::string& digest) {
  const auto chunks = read_upload_chunks(call, project, role, digest);
  if (!chunks) return chunks.error();
  std::string stream;
  for (std::size_t i = 1; i < chunks->size(); ++i) {
    const auto data = decode_upload_chunk((*chunks)[i].view());
    if (!data) return data.error();
    stream += data->view();
  }
  return stream;
}

ClusterSite::ClusterSite(MigrationHost& host, const Call& own, const Call& other)
    : host_(host),
      own_(own),
      other_(other),
      own_agents_(agent_link_of(own), {}),
      other_agents_(agent_link_of(other), {}) {}

Result<wire::AdminBody> ClusterSite::ask(wire::AdminBody request, bool is_urgent) {
  // A plan precedes each transfer of secrets.
  const auto* plan = request.get_if<wire::PlanMigration>();
  if ((plan != nullptr && !plan->contents.secrets.empty()) || request.is<wire::GetAcmeSecret>()) {
    for (const Call* call : {&own_, &other_}) {
      if (auto safe = call->check_privacy("the project's secrets"); !safe) return safe.error();
    }
  }
  return own_
      .ask<wire::AdminBody>(std::move(request),
                            is_urgent ? std::min(urgent_request_max, own_.timeout()) : Duration())
      .get();
}

Result<wire::AdminBody> ClusterSite::ask_agent(const std::string& agent, wire::AdminBody request) {
  const auto found = find_target_agent(own_, agent);
  if (!found) return found.error();
  if (found->state == AgentRecord::State::gone) return Error{Errc::not_found, "the agent is gone"};
  const Duration timeout = request.is<wire::ResolveImage>() ? image_pull_max : Duration();
  return own_.ask_agent<wire::AdminBody>({found->id, found->endpoint}, std::move(request), timeout)
      .get();
}

std::vector<MigrationEvent> ClusterSite::describe_volumes(
    const std::vector<MigratedVolume>& volumes) {
  // Agents tell sizes only to users who may view the whole cluster.
  std::map<std::pair<std::string, std::string>, std::string> sizes;  // By name and agent.
  if (const auto known = ask_for_volumes(own_, {})) {
    for (const VolumesOfAgent& one : known->answers) {
      for (const wire::VolumeRow& row : one.answer.rows)
        sizes[{row.name, one.agent.id.value()}] =
            mebibytes_text(row.bytes) + " on " + one.agent.hostname;
    }
  }
  std::vector<MigrationEvent> lines;
  for (const MigratedVolume& volume : volumes) {
    const auto size =
        sizes.try_emplace({volume.name, volume.from}, "the data on " + volume.from).first;
    lines.push_back({.text = fmt::format("volume {}: {} {}", volume.name, size->second,
                                         volume.to.empty() ? "has no agent in the target yet"
                                                           : "goes to agent " + volume.to)});
  }
  for (const MigratedVolume& volume : volumes) sizes.erase({volume.name, volume.from});
  for (const auto& [copy, size] : sizes) {
    if (!own_.shows(copy.first)) continue;
    lines.push_back(
        {.text = fmt::format(
             "volume {}: {} stays behind, as a snapshot, an old copy or an external volume",
             copy.first, size),
         .is_warning = true});
  }
  return lines;
}

Result<void> ClusterSite::send_built_images(const wire::ProjectContents& contents) {
  const auto workloads = operators::decode_workloads(own_.project(), contents);
  if (!workloads) return workloads.error();
  auto images = held_images_of(*this, workloads->project);
  if (!images) return images.error();
  for (const operators::Workload& one : workloads->all) {
    for (const std::string& image : operators::images_of_job(one.job)) images->insert(image);
  }
  for (const std::string& image : *images) {
    const auto built = parse_built_image(image);
    if (!built || sent_inputs_.contains(image)) continue;
    if (const auto copied = copy_built_image(own_, other_, *built); !copied)
      return reasons::reworded(copied.error(),
                               "cannot copy " + image + ": " + copied.error().context);
    sent_inputs_.insert(image);
  }
  return {};
}

Result<void> ClusterSite::send_uploads(const wire::ProjectContents& contents) {
  const auto workloads = operators::decode_workloads(own_.project(), contents);
  if (!workloads) return workloads.error();
  for (const operators::Workload& one : workloads->all) {
    for (const StageSpec& stage : one.job.stages) {
      for (const Upload& upload : stage.settings.uploads) {
        if (auto sent = send_upload(one.job, upload); !sent) return sent;
      }
    }
  }
  return {};
}

Result<void> ClusterSite::send_upload(const JobSpec& job, const Upload& upload) {
  const std::string role = role_of(job);
  const std::string key = document_of_chunk(role, upload.digest);
  if (sent_inputs_.contains(key)) return {};
  const auto chunks = read_upload_chunks(own_, own_.project(), role, upload.digest);
  if (!chunks) return chunks.error();
  for (const Bytes& chunk : *chunks) {
    const wire::PutUploadChunk put{.role = role, .job = job.name, .data = chunk};
    if (auto stored = other_.change<void>(put, {}).get(); !stored) return stored;
  }
  sent_inputs_.insert(key);
  return {};
}

Result<void> ClusterSite::open_volumes(const MigrationRecord& target) {
  if (sync_ && opened_.move == target.move && opened_.volumes == target.volumes) return {};
  opened_ = target;
  sync_.emplace();
  std::vector<backups::SyncedVolume> volumes(target.volumes.size());
  const auto found = in_parallel(volumes.size(), [&](std::size_t i) -> Result<void> {
    const MigratedVolume& volume = target.volumes[i];
    const auto to = volume_on_agent(other_, volume.name, volume.to);
    if (!to) return to.error();
    // This opens the connection while the sender measures the volume.
    static_cast<void>(other_.ask_agent<void>(to->agent, wire::ControlExec{.probe = true}));
    const auto from = volume_on_agent(own_, volume.name, volume.from);
    if (!from) return from.error();
    volumes[i] = {*from, *to, volume.generation != 0};
    return {};
  });
  return found ? sync_->open(own_agents_, other_agents_, volumes, target.move) : found;
}

Result<backups::SyncTotals> ClusterSite::send_volumes(const MigrationRecord& target, bool is_last) {
  std::atomic<std::uint64_t> carried{0};
  std::atomic<bool> is_reporting{false};
  Time reported = host_.now();
  const auto on_carried = [&](std::uint64_t bytes) {
    carried += bytes;
    if (is_reporting.exchange(true)) return;
    if (host_.now() >= reported + copy_progress_interval) {
      reported = host_.now();
      host_.report({.step = is_last ? MigrationStep::sync : MigrationStep::copy,
                    .text = "sent " + mebibytes_text(carried) + " so far, compressed"});
    }
    is_reporting = false;
  };
  const Result<void> opened = open_volumes(target);
  auto totals = opened ? sync_->pass(is_last, on_carried) : opened.error();
  if (!totals || is_last) sync_.reset();
  return totals;
}

Result<void> ClusterSite::in_parallel(std::size_t count,
                                      const std::function<Result<void>(std::size_t)>& work) {
  return run_in_parallel(count, work);
}

Result<std::string> ClusterSite::find_unready_service() {
  const auto services = select_services(own_, wire::GetServices()).get();
  if (!services) return services.error();
  for (const wire::ServiceRow& row : services->rows) {
    std::uint32_t ready = 0;
    for (const VersionCount& count : row.counts) ready += count.ready + count.completed;
    if (!own_.shows(row.record.name) || row.record.is_stopping || ready >= row.record.instances)
      continue;
    return fmt::format(
        "{0} of {1} instances of {2} are ready; `cluster why {2}` in the target says more", ready,
        row.record.instances, row.record.name);
  }
  return std::string();
}

}  // namespace cluster::calls
