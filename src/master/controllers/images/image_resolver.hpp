// Finds the digests that versions of services pin. Only agents connect to registries, so
// the leader asks agents.
//
// A deployment waits some seconds for the answers. If there are none, the version is pinned later
// to the image that its first instances run.
//
// Node thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "api/admin/client.hpp"
#include "master/controllers/services/version_images.hpp"
#include "master/driver.hpp"
#include "runtime/host.hpp"

namespace cluster::operators {

class ImageResolver {
 public:
  // All arguments must outlive this object.
  ImageResolver(runtime::Host&, const ClusterState&, master::MasterDriver&);

  // True if the request deploys or plans a service with images that must be looked up.
  bool is_needed(const wire::AdminBody&) const;
  // Calls `done` later with a request for which `is_needed` is false.
  void resolve(wire::AdminBody, const master::Core&, std::function<void(wire::AdminBody)> done);

  void lead(bool is_leading);
  void on_applied(const std::vector<ClusterEvent>&);  // Only while this master leads.

 private:
  struct Source {
    admin::AgentTarget agent;
    std::string task{};  // See `wire::ResolveImage`.
    Bytes credentials{};
  };
  struct Retry {
    Time due{};
    Duration pause{};
  };
  using OnImages = std::function<void(const services::VersionImages&)>;

  std::vector<Source> running_instances(const JobRecord&, const master::Core&) const;
  std::vector<Source> sources_for(const std::string& service, const master::Core&) const;
  // The first source also lists the volumes of the image `with_volumes`, unless that is empty.
  void ask(const std::vector<std::string>& images, const std::string& with_volumes,
           const std::vector<Source>&, OnImages);
  void mark(const std::string& document);
  void examine_due(const master::Core&);
  // Returns false if the service has nothing left to pin.
  bool examine(const std::string& service, Retry&, const master::Core&);
  void store(const std::string& service, const std::string& job, const ImagePins&);

  runtime::Host& host_;
  const ClusterState& state_;
  master::MasterDriver& master_;
  std::unique_ptr<admin::Client> agents_;  // Created on first use.
  std::map<std::string, Retry> unpinned_;  // Services that may run images without a digest.
  // The deployments that wait, by their service and images.
  std::map<std::vector<std::string>, std::vector<OnImages>> waiting_;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::operators
