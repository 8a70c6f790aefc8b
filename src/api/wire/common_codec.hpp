// Converts values and records that several messages share to and from Cap'n Proto. Only for codecs,
// because this header includes generated types.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "api/model/job.hpp"
#include "api/model/records.hpp"
#include "api/wire/agent_problem.hpp"
#include "api/wire/task_span.hpp"
#include "base/task/task_needs.hpp"
#include "cluster/resources.hpp"
#include "cluster/task.hpp"
#include "runtime/framing/capnp_io.hpp"
#include "schema/registry.capnp.h"
#include "schema/spec.capnp.h"

namespace cluster::wire {

// Values. `write` fills a builder; `read` reports problems to its `Decoding`.
void write(schema::spec::Endpoint::Builder, const Endpoint&);
Endpoint read(Decoding&, schema::spec::Endpoint::Reader);

void write(schema::spec::Error::Builder, const Error&);
Error read(Decoding&, schema::spec::Error::Reader);

using ResourceList = capnp::List<schema::spec::Resource>;
// `init(size)` must create the list: [&](unsigned n) { return builder.initResources(n); }
template <class Init>
void write_resources(const Resources& resources, Init init);
void write(ResourceList::Builder, const Resources&);
Resources read(Decoding&, ResourceList::Reader);

using ProblemList = capnp::List<schema::spec::AgentProblem>;
void write(ProblemList::Builder, const std::vector<AgentProblem>&);
std::vector<AgentProblem> read(Decoding&, ProblemList::Reader);

using FeatureList = capnp::List<schema::spec::AgentFeature>;
void write(FeatureList::Builder, const std::vector<AgentFeature>&);
std::vector<AgentFeature> read(Decoding&, FeatureList::Reader);

using LabelList = capnp::List<schema::spec::Label>;
void write(LabelList::Builder, const std::map<std::string, std::string>&);
// A name that is given twice is a problem.
std::map<std::string, std::string> read(Decoding&, LabelList::Reader);

void write(schema::spec::JobRef::Builder, const JobRef&);
JobRef read(Decoding&, schema::spec::JobRef::Reader);

void write(schema::spec::TaskExit::Builder, const TaskExit&);
TaskExit read(Decoding&, schema::spec::TaskExit::Reader);

void write(schema::spec::TaskStatus::Builder, const TaskStatus&);
// Ids that equal `task` and `agent` share memory with them.
TaskStatus read(Decoding&, schema::spec::TaskStatus::Reader, const TaskId& task = {},
                const AgentId& agent = {});

void write(schema::spec::TaskInfo::Builder, const TaskSpec&);
TaskSpec read(Decoding&, schema::spec::TaskInfo::Reader);

void write(schema::spec::JobInfo::Builder, const JobSpec&);
JobSpec read(Decoding&, schema::spec::JobInfo::Reader);

// Records that have functions of their own; see field_codec.hpp for the others.
using StepList = capnp::List<schema::registry::TaskStep>;
void write(StepList::Builder, const std::vector<TaskDetails::Step>&);
std::vector<TaskDetails::Step> read(Decoding&, StepList::Reader);

void write(schema::registry::TaskDetails::Builder, const TaskDetails&);
TaskDetails read(Decoding&, schema::registry::TaskDetails::Reader);

Right read_right(Decoding&, std::uint8_t number);

using SpanList = capnp::List<schema::spec::TaskSpan>;
void write(SpanList::Builder, const std::vector<TaskSpan>&);
std::vector<TaskSpan> read(Decoding&, SpanList::Reader);

void write(schema::registry::TaskKey::Builder, const TaskKey&);
TaskKey read(Decoding&, schema::registry::TaskKey::Reader);

void write(schema::registry::TaskRecord::Builder, const TaskRecord&);
TaskRecord read(Decoding&, schema::registry::TaskRecord::Reader);

void write(schema::registry::JobRecord::Builder, const JobRecord&);
JobRecord read(Decoding&, schema::registry::JobRecord::Reader);

template <class Init>
void write_resources(const Resources& resources, Init init) {
  if (!resources.empty()) write(init(list_size(resources.values())), resources);
}

}  // namespace cluster::wire
