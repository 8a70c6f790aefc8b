// A task of a job file gets these if the file names no resources.
#pragma once

#include <string>

#include "cluster/job_spec.hpp"
#include "cluster/resources.hpp"

namespace cluster {

inline Resources usual_resources() {
  Resources usual;
  usual.set("cpus", Scalar::thousandths(100));
  usual.set("mem", Scalar::whole(32));
  return usual;
}

// Sets an amount that the user has not requested, so that the project's default replaces it.
inline void assume_resource(StageSpec& stage, const std::string& name, Scalar amount) {
  stage.resources.set(name, amount);
  stage.assumed_resources.set(name, amount);
}

inline bool is_assumed(const StageSpec& stage, const std::string& name) {
  const Scalar amount = stage.assumed_resources.scalar(name);
  return amount > Scalar() && amount == stage.resources.scalar(name);
}

}  // namespace cluster
