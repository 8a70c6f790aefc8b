// The optional parts of an agent. Each is a library, whose `module.hpp` adds it here. Their
// interfaces are in agentlib/modules.
#pragma once

#include <memory>

namespace cluster::agentlib {

class ImagesModule;
class NetworkModule;
class VolumesModule;

// A null pointer means that the agent lacks the module. Modules have no state, so agents and
// threads can share them.
struct AgentModules {
  std::shared_ptr<const ImagesModule> images{};
  std::shared_ptr<const VolumesModule> volumes{};
  std::shared_ptr<const NetworkModule> network{};
};

}  // namespace cluster::agentlib
