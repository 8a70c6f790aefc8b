// Claims resources, ports and an address for waiting instances, and builds their tasks.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "master/jobs/round/chooser.hpp"
#include "master/jobs/volume_locations.hpp"

namespace cluster::jobs {

class Placer {
 public:
  Placer(Round& round, Chooser& chooser) : round_(round), parts_(round.parts), chooser_(chooser) {}

  // Places one of the stage's ready instances, or all of a gang. Returns false if it cannot.
  bool place(const StageKey&);
  // Adds the effects that wait for a change of a document. Call it at the end of the round.
  void finish();

 private:
  // An instance for which resources are claimed.
  struct Place {
    StageKey stage;
    InstanceRef instance;
    std::uint32_t attempt = 0;
    JobLaunch launch;
  };
  // Instances that have not had their volumes on the chosen agents.
  struct Newcomers {
    std::vector<VolumeHome> homes{};
    std::vector<JobLaunch> launches{};
  };

  bool place_gang(const StageKey&);
  std::optional<Place> find_next(const StageKey&);
  std::optional<Place> find_place(const StageKey&, std::uint32_t index);
  // `is_reserved`: the instance's resources were held for it, so nobody else comes first.
  std::optional<Place> claim_place(const StageKey&, std::uint32_t index, bool is_reserved);
  std::optional<std::vector<AgentRoom*>> rooms_beyond_quota(const StageKey&, const Account&);
  bool refuse_for_quota(const StageKey&, std::string why);  // Returns false if `why` is empty.
  std::optional<VolumeLocations> find_volumes(const StageKey&, std::uint32_t index,
                                              const std::optional<AgentId>& home);
  bool records_agent(const StageSpec&, const VolumeLocations&, const AgentId&);
  void launch(Place&&);
  void give_back(const Place&);

  Resources resources_with_ports(const StageKey&, const AgentRecord&, bool has_address);
  // Adds the open rooms in which the stage's role may not have so many further ports.
  void exclude_for_ports(const StageKey&, std::uint64_t ports, std::vector<AgentRoom*>& excluded);
  // True if the task needs an address there; agents without the task network map ports instead.
  bool needs_address(const StageSpec&, const AgentRecord&) const;
  void give_address(TaskSpec&, const SubnetAddress&, const StageKey&, std::uint32_t index);

  Round& round_;
  Parts& parts_;
  Chooser& chooser_;
  std::map<std::string, Newcomers> newcomers_;  // By service.
  Resources published_;  // The published ports within `port_span_`, which grows as needed.
  std::optional<Interval> port_span_;
};

}  // namespace cluster::jobs
