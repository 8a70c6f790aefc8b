// link: cluster::model
// Identities, reports and claims of volumes, and their projects: whatever is read can be written
// and judged.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "api/model/project.hpp"
#include "api/model/team.hpp"
#include "api/model/volume_identity.hpp"
#include "api/model/volume_set.hpp"
#include "base/check.hpp"

using namespace cluster;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto identity = parse_volume_identity(text)) {
    CLUSTER_CHECK(parse_volume_identity(to_json(*identity)).value() == *identity,
                  "it is read again");
  }
  if (const auto note = parse_held_backups(text)) {
    CLUSTER_CHECK(parse_held_backups(to_json(*note)).value() == *note, "it is read again");
  }
  if (const auto project = parse_project_record(text); project && problem_of(*project).empty()) {
    CLUSTER_CHECK(parse_project_record(to_json(*project)).has_value(), "it is read again");
  }
  if (const auto team = parse_team_record(text); team && team->newer.empty()) {
    CLUSTER_CHECK(parse_team_record(to_json(*team)).value() == *team, "it is read again");
  }
  if (const auto record = parse_evacuation_record(text); record && record->newer.empty()) {
    CLUSTER_CHECK(parse_evacuation_record(to_json(*record)).value() == *record, "it is read again");
    for (const VolumeSet& set : record->sets)
      CLUSTER_CHECK(!progress_of(set).empty(), "it is shown");
  }
  const auto report = parse_volume_report(text);
  const auto claims = parse_volume_claims(text);
  if (!report || !claims) return 0;
  for (const auto& [name, copy] : report->copies) {
    for (const auto& [claimed, claim] : claims->volumes) {
      const auto admitted = admit_claim(name, claim, copy);
      CLUSTER_CHECK(!admitted || admitted->identity.generation >= copy.identity.generation,
                    "generations only grow");
    }
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  return {
      to_json(EvacuationRecord{.sets = {{.volumes = {"v"},
                                         .demand = {.placement = {{.value = "a"}}},
                                         .step = VolumeSetStep::arriving,
                                         .identities = {{"v", {.generation = 2}}}}}}),
      to_json(HeldBackups{.backups = {{1, 9, VolumeBackupState::sound, "a-b"}}}),
      to_json(ProjectRecord{.name = "shop", .role = "web", .allow_from = {"*"}}),
      to_json(VolumeIdentity{.id = "5f0c", .generation = 2, .superseded_by = 3, .role = "a"}),
      std::string(
          R"({"copies":{"v":{"exists":true,"identity":{"id":"x","generation":1,"superseded_by":2}}},)"
          R"("volumes":{"v":{"id":"x","generation":2,"origin":"empty"},)"
          R"("w":{"generation":3,"origin":"chosen","csi":{"topology":[{"zone":"a"}]}}}})")};
}
