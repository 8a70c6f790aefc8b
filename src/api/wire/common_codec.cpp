#include "api/wire/common_codec.hpp"

#include <algorithm>

#include "base/reasons/sentences.hpp"

namespace cluster::wire {
namespace {

namespace spec = schema::spec;

void write_value(spec::Resource::Builder out, const ResourceValue& value) {
  if (const auto* scalar = std::get_if<Scalar>(&value)) {
    out.setScalar(scalar->in_thousandths());
  } else if (const auto* ranges = std::get_if<Ranges>(&value)) {
    auto list = out.initRanges(list_size(*ranges));
    for (unsigned i = 0; i < list.size(); ++i) {
      list[i].setBegin((*ranges)[i].first);
      list[i].setEnd((*ranges)[i].end);
    }
  } else if (const auto* items = std::get_if<Items>(&value)) {
    auto list = out.initSet(list_size(*items));
    for (unsigned i = 0; i < list.size(); ++i) list.set(i, to_text((*items)[i]));
  }
}

Ranges read_ranges(Decoding& decoding, capnp::List<spec::Value::Range>::Reader list) {
  Ranges ranges;
  ranges.reserve(list.size());
  for (auto range : list) {
    if (range.getBegin() >= range.getEnd()) decoding.fail("a range of a resource is empty");
    if (!ranges.empty() && ranges.back().end >= range.getBegin()) {
      decoding.fail("ranges of a resource are out of order");
    }
    ranges.push_back({.first = range.getBegin(), .end = range.getEnd()});
  }
  return ranges;
}

Items read_items(Decoding& decoding, capnp::List<capnp::Text>::Reader list) {
  Items items;
  items.reserve(list.size());
  for (auto item : list) {
    items.push_back(from_text(item));
    if (items.size() > 1 && !(items[items.size() - 2] < items.back())) {
      decoding.fail("items of a resource are out of order");
    }
  }
  return items;
}

Scalar read_scalar(Decoding& decoding, std::int64_t thousandths) {
  if (thousandths <= 0 || thousandths > rules::scalar_max.in_thousandths()) {
    decoding.fail("a resource has an amount of " + std::to_string(thousandths) +
                  " thousandths; it must be over 0 and at most " + rules::scalar_max.to_string());
    return {};
  }
  return Scalar::thousandths(thousandths);
}

ResourceValue read_value(Decoding& decoding, spec::Resource::Reader in) {
  switch (in.which()) {
    case spec::Resource::SCALAR: return read_scalar(decoding, in.getScalar());
    case spec::Resource::RANGES: return read_ranges(decoding, in.getRanges());
    case spec::Resource::SET: return read_items(decoding, in.getSet());
  }
  decoding.fail("a resource has an unknown kind");
  return Scalar();
}

std::uint8_t number_of_answer(std::optional<bool> value) { return !value ? 0 : *value ? 2 : 1; }
std::optional<bool> read_answer(std::uint8_t value) {
  return value == 0 ? std::nullopt : std::optional<bool>(value == 2);
}

}  // namespace

void write(spec::Endpoint::Builder out, const Endpoint& value) {
  out.setHost(to_text(value.host));
  out.setPort(value.port);
}

Endpoint read(Decoding&, spec::Endpoint::Reader in) {
  return {.host = from_text(in.getHost()), .port = in.getPort()};
}

void write(spec::Error::Builder out, const Error& value) {
  out.setCode(static_cast<std::uint16_t>(value.code));
  out.setContext(to_text(value.context));
  out.setMaybe(value.outcome == Outcome::maybe);
  if (value.reason.empty()) return;
  auto reason = out.initReason();
  reason.setName(to_text(value.reason.name));
  write(reason.initValues(list_size(value.reason.values)), value.reason.values);
}

Error read(Decoding& decoding, spec::Error::Reader in) {
  Error error{
      .code = read_enum(decoding, in.getCode(), errc_last, "error code"),
      .context = from_text(in.getContext()),
      .outcome = in.getMaybe() ? Outcome::maybe : Outcome::not_applied,
      .reason = {from_text(in.getReason().getName()), read(decoding, in.getReason().getValues())}};
  error.reason = reasons::of_error(error);
  return error;
}

void write(ResourceList::Builder out, const Resources& value) {
  unsigned i = 0;
  for (const auto& [name, amount] : value.values()) {
    out[i].setName(to_text(name));
    write_value(out[i], amount);
    ++i;
  }
}

Resources read(Decoding& decoding, ResourceList::Reader in) {
  Resources resources;
  for (auto resource : in) {
    std::string name = from_text(resource.getName());
    if (name.empty()) decoding.fail("a resource has no name");
    ResourceValue value = read_value(decoding, resource);
    if (!decoding.problem().empty()) return {};  // `set` accepts only valid values.
    if (resources.values().contains(name)) decoding.fail("a resource is named twice");
    resources.set(std::move(name), std::move(value));
  }
  return resources;
}

void write(ProblemList::Builder out, const std::vector<AgentProblem>& value) {
  for (unsigned i = 0; i < out.size(); ++i) {
    out[i].setKind(to_text(value[i].kind));
    out[i].setMessage(to_text(value[i].message));
    out[i].setBlocksLaunches(value[i].blocks_launches);
    if (!value[i].peer.empty()) out[i].setPeer(to_text(value[i].peer));
  }
}

std::vector<AgentProblem> read(Decoding&, ProblemList::Reader in) {
  std::vector<AgentProblem> problems;
  problems.reserve(in.size());
  for (auto problem : in) {
    problems.push_back({.kind = from_text(problem.getKind()),
                        .message = from_text(problem.getMessage()),
                        .blocks_launches = problem.getBlocksLaunches(),
                        .peer = from_text(problem.getPeer())});
  }
  return problems;
}

void write(FeatureList::Builder out, const std::vector<AgentFeature>& value) {
  for (unsigned i = 0; i < out.size(); ++i) {
    out[i].setName(to_text(value[i].name));
    if (!value[i].missing.empty()) out[i].setMissing(to_text(value[i].missing));
  }
}

std::vector<AgentFeature> read(Decoding&, FeatureList::Reader in) {
  std::vector<AgentFeature> features;
  features.reserve(in.size());
  for (auto one : in) {
    features.push_back({.name = from_text(one.getName()), .missing = from_text(one.getMissing())});
  }
  return features;
}

void write(LabelList::Builder out, const std::map<std::string, std::string>& value) {
  unsigned i = 0;
  for (const auto& [name, content] : value) {
    out[i].setKey(to_text(name));
    out[i].setValue(to_text(content));
    ++i;
  }
}

std::map<std::string, std::string> read(Decoding& decoding, LabelList::Reader in) {
  std::map<std::string, std::string> labels;
  for (auto label : in) {
    const bool is_new =
        labels.emplace(from_text(label.getKey()), from_text(label.getValue())).second;
    if (!is_new) decoding.fail("a label is given twice");
  }
  return labels;
}

void write(spec::JobRef::Builder out, const JobRef& value) {
  out.setJob(to_text(value.job.value()));
  out.setStage(value.stage);
  out.setIndex(value.index);
  out.setAttempt(value.attempt);
}

JobRef read(Decoding& decoding, spec::JobRef::Reader in) {
  return {.job = read_id<JobId>(decoding, in.getJob(), "job"),
          .stage = in.getStage(),
          .index = in.getIndex(),
          .attempt = in.getAttempt()};
}

void write(spec::TaskExit::Builder out, const TaskExit& value) {
  out.setCode(value.code);
  out.setSignal(value.signal);
}

TaskExit read(Decoding&, spec::TaskExit::Reader in) {
  return {.code = in.getCode(), .signal = in.getSignal()};
}

void write(spec::TaskStatus::Builder out, const TaskStatus& value) {
  out.setTaskId(to_text(value.task.value()));
  out.setState(static_cast<spec::TaskState>(value.state));
  out.setSequence(value.sequence);
  if (value.exit) write(out.initExit(), *value.exit);
  out.setReason(to_text(value.reason));
  out.setMessage(to_text(value.message));
  out.setAgentId(to_text(value.agent.value()));
  out.setTimestamp(to_wire(value.at));
  out.setHealthy(number_of_answer(value.healthy));
  out.setReady(number_of_answer(value.ready));
  out.setOomKills(value.oom_kills);
  if (value.totals) {
    auto totals = out.initTotals();
    totals.setMemoryPeakBytes(value.totals->memory_peak_bytes);
    totals.setCpuTime(to_wire(value.totals->cpu_time));
  }
  if (!value.data.empty()) out.setData(to_data(value.data.view()));
  if (!value.digests.empty()) out.setDigests(to_data(value.digests.view()));
}

TaskStatus read(Decoding& decoding, spec::TaskStatus::Reader in, const TaskId& task,
                const AgentId& agent) {
  TaskStatus status{.task = read_shared_id(decoding, in.getTaskId(), "task", task),
                    .state = read_enum(decoding, in.getState(), TaskState::dropped, "task state"),
                    .sequence = in.getSequence(),
                    .exit = std::nullopt,
                    .reason = from_text(in.getReason()),
                    .message = from_text(in.getMessage()),
                    .agent = read_shared_id(decoding, in.getAgentId(), "agent", agent),
                    .at = read_wall_time(decoding, in.getTimestamp()),
                    .healthy = read_answer(in.getHealthy()),
                    .ready = read_answer(in.getReady()),
                    .oom_kills = in.getOomKills()};
  if (in.hasDigests()) status.digests = from_data(in.getDigests());
  if (in.hasExit()) status.exit = read(decoding, in.getExit());
  if (in.hasTotals()) {
    status.totals = TaskTotals{in.getTotals().getMemoryPeakBytes(),
                               read_duration(decoding, in.getTotals().getCpuTime(), "CPU time")};
  }
  if (in.hasData()) status.data = from_data(in.getData());
  return status;
}

}  // namespace cluster::wire
