// Finds the digests that versions of services pin. Only agents connect to registries, so
// the leader asks agents.
//
// A deployment waits some seconds for the answers. If there are none, the version is pinned later
// to the image that its first instances run.
//
// The keys are the names of services.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "api/admin/client.hpp"
#include "master/control/controller_roles.hpp"
#include "master/service_rules/version_images.hpp"

namespace cluster::services {

class ImageResolver final : public master::RequestResolver {
 public:
  explicit ImageResolver(master::ControllerContext&);
  ~ImageResolver() override;

  // True if the request deploys, plans or submits a service with images that must be looked up.
  bool is_needed(const wire::AdminBody&) const override;
  void resolve(wire::AdminBody, const master::Core&,
               std::function<void(wire::AdminBody)> done) override;

  void reconcile(const std::string& service, const master::ControllerTurn&) override;

 private:
  struct Source {
    admin::AgentTarget agent;
    std::string task{};  // See `wire::ResolveImage`.
    Bytes credentials{};
  };
  struct Retry {
    std::uint64_t revision = 0;  // That of the service.
    Time due = time_never;
    Duration pause{};
  };
  struct Waiting {
    wire::AdminBody body;
    std::function<void(wire::AdminBody)> done;
  };
  using OnImages = std::function<void(const VersionImages&)>;

  std::vector<Source> running_instances(const JobRecord&, const master::Core&) const;
  std::vector<Source> sources_for(const JobSpec& wanted, const std::string& project,
                                  const master::Core&) const;
  // The first source also lists the volumes of the image `with_volumes`, unless that is empty.
  void ask(const std::vector<std::string>& images, const std::string& with_volumes,
           const std::vector<Source>&, OnImages);
  // Returns false if the service has nothing left to pin.
  bool examine(const std::string& service, Retry&, const master::Core&);
  void store(const std::string& service, const std::string& job, const ImagePins&);

  master::ControllerContext& context_;
  const ClusterState& state_;
  std::map<std::string, Retry> unpinned_;  // Services that may run images without a digest.
  // The deployments that wait, by their service and images.
  std::map<std::vector<std::string>, std::vector<Waiting>> waiting_;
};

}  // namespace cluster::services
