#include "master/controllers/limits/size_limit_writer.hpp"

#include "api/model/size_limits.hpp"

namespace cluster::master {

SizeLimitWriter::SizeLimitWriter(ControllerContext& context) : context_(context) {
  if (context_.surroundings.size_limits != ClusterSizeLimits()) context_.keys.wake("limits");
}

void SizeLimitWriter::reconcile(const std::string& key, const ControllerTurn& turn) {
  const auto change = [&given = context_.surroundings.size_limits](SizeLimitsRecord& stored) {
    if (given.agents != 0) stored.agents = given.agents;
    if (given.services != 0) stored.services = given.services;
    if (given.instances != 0) stored.instances = given.instances;
    if (given.jobs != 0) stored.jobs = given.jobs;
    if (given.tasks != 0) stored.tasks = given.tasks;
    if (given.job_mib != 0) stored.job_mib = given.job_mib;
  };
  if (auto write = documents::size_limits.update(context_.state, {}, change, turn.at.wall))
    context_.commit(key, *std::move(write));
}

}  // namespace cluster::master
