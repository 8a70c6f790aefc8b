// Jobs of Chronos, as people write them or as its API returns them. A job that runs after others
// becomes a schedule that follows theirs.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "adapters/chronos/job_conversion.hpp"
#include "adapters/import/formats.hpp"

namespace cluster::importing {
namespace {

class ChronosImport {
 public:
  ChronosImport(Source& source, std::vector<ImportedJob>& jobs) : source_(source), jobs_(jobs) {}

  void read(const Json& value) {
    const bool is_list = value.is_array();
    for (std::size_t i = 0; i < (is_list ? value.size() : 1); ++i) {
      add(is_list ? value[i] : value, is_list ? pointer("", i) : "");
    }
    for (const std::size_t i : in_order()) finish(nodes_[i]);
  }

 private:
  struct Node {
    chronos::ConvertedJob converted;
    std::string name;
    std::string place;
    std::vector<std::string> follows{};  // The names that the jobs after which it runs have here.
    std::vector<std::size_t> parents{};  // Only parents in this file are listed.
    std::vector<std::size_t> children{};
    bool has_schedule = false;
  };

  void tell(const Node& node, const char* field, std::string what) {
    source_.findings.push_back({pointer(node.place, field), std::move(what)});
  }

  void reject(const Node& node, const char* field, std::string what) {
    source_.findings.push_back(fatal_finding(pointer(node.place, field), std::move(what)));
  }

  void add(const Json& definition, const std::string& place) {
    Node node{.converted = chronos::convert_job(definition, std::nullopt), .place = place};
    for (Finding& finding : node.converted.findings) {
      finding.place = place + finding.place;
      source_.findings.push_back(std::move(finding));
    }
    const std::string& name = node.converted.job.name;
    node.name = named_job(name, pointer(place, "name"), source_.findings);
    for (int number = 2; !names_.insert(node.name).second; ++number) {
      node.name = job_name(name) + "-" + std::to_string(number);
    }
    // Few programs read what Chronos tells each run.
    const std::string text = printed(definition);
    std::erase_if(node.converted.job.stages.front().command.environment, [&](const auto& variable) {
      const bool is_usual =
          variable.first.starts_with("CHRONOS_") || variable.first == "mesos_task_id";
      return is_usual && text.find(variable.first) == text.npos;
    });
    if (!by_name_.emplace(name, nodes_.size()).second)
      reject(node, "name", "is that of another job, so both would run; remove one");
    nodes_.push_back(std::move(node));
  }

  // Returns the jobs, each after its parents, because the cluster must know those first.
  std::vector<std::size_t> in_order() {
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      for (const std::string& name : std::set<std::string>(nodes_[i].converted.parents.begin(),
                                                           nodes_[i].converted.parents.end())) {
        const auto parent = by_name_.find(name);
        if (parent == by_name_.end()) {
          nodes_[i].follows.push_back(job_name(name));
          tell(nodes_[i], "parents",
               "has " + name + ", which is not in this file; submit it first");
          continue;
        }
        nodes_[i].follows.push_back(nodes_[parent->second].name);
        nodes_[i].parents.push_back(parent->second);
        nodes_[parent->second].children.push_back(i);
      }
    }
    std::vector<std::size_t> order;
    std::vector<std::size_t> waits;
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      waits.push_back(nodes_[i].parents.size());
      if (waits.back() == 0) order.push_back(i);
    }
    for (std::size_t next = 0; next < order.size(); ++next) {
      for (const std::size_t child : nodes_[order[next]].children) {
        if (--waits[child] == 0) order.push_back(child);
      }
    }
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      if (waits[i] > 0) reject(nodes_[i], "parents", "wait for the job itself; it was left out");
    }
    return order;
  }

  void finish(Node& node) {
    ScheduleSettings& schedule = node.converted.schedule;
    for (const std::string& name : node.follows) {
      schedule.times = (&name == &node.follows.front() ? "after " : schedule.times + ", ") + name;
    }
    StageSpec& stage = node.converted.job.stages.front();
    const bool is_alone = std::ranges::any_of(
        node.parents, [&](std::size_t parent) { return !nodes_[parent].has_schedule; });
    if (node.converted.is_disabled || is_alone) {
      const char* why = node.converted.is_disabled ? "disabled" : "parents";
      suspend(stage, pointer(node.place, why), source_.findings);
    }
    node.has_schedule = !schedule.times.empty() && !node.converted.is_disabled && !is_alone;
    ImportedJob job{.job = std::move(node.converted.job), .schedule = std::move(schedule)};
    job.job.name = node.name;
    source_.mark(job, node.place);
    jobs_.push_back(std::move(job));
  }

  Source& source_;
  std::vector<ImportedJob>& jobs_;
  std::vector<Node> nodes_;
  std::map<std::string, std::size_t> by_name_;
  std::set<std::string> names_;
};

}  // namespace

void import_chronos(Source& source, std::vector<ImportedJob>& jobs) {
  ChronosImport(source, jobs).read(source.document->value);
}

}  // namespace cluster::importing
