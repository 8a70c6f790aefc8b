// Builds a cluster's state with a very large number of open tasks. Each belongs to its own instance
// of a job, and has an id as long as the daemons make them and a spec of 250 bytes.
#pragma once

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string>

#include "api/model/format.hpp"
#include "cluster/state_machine.hpp"
#include "master/state/cluster_state.hpp"

namespace bench {

using namespace cluster;

constexpr std::uint32_t state_agents = 10'000;
constexpr std::uint32_t pieces_of_job = 10'000;

class FileWriter final : public SnapshotWriter {
 public:
  explicit FileWriter(const std::string& path) : file_(path, std::ios::binary | std::ios::trunc) {}
  Result<void> write(ByteView bytes) override {
    file_.write(bytes.data(), static_cast<std::streamsize>(bytes.size()));
    size += bytes.size();
    return {};
  }
  bool finish() { return static_cast<bool>(file_.flush()); }
  std::uint64_t size = 0;

 private:
  std::ofstream file_;
};

class FileReader final : public SnapshotReader {
 public:
  explicit FileReader(const std::string& path) : file_(path, std::ios::binary) {}
  Result<Bytes> read(std::size_t bytes_max) override {
    std::string bytes(bytes_max, '\0');
    file_.read(bytes.data(), static_cast<std::streamsize>(bytes_max));
    bytes.resize(static_cast<std::size_t>(file_.gcount()));
    return Bytes(std::move(bytes));
  }

 private:
  std::ifstream file_;
};

inline AgentId agent_of(std::uint32_t i) {
  char text[40];
  std::snprintf(text, sizeof text, "agent-%08x-%04x-4000", i * 2654435761u, i & 0xffff);
  return AgentId(text);
}

inline TaskKey task_of(std::uint32_t i) {
  char text[40];
  std::snprintf(text, sizeof text, "job-%05u.0.%u.1", i / pieces_of_job, i % pieces_of_job);
  return {.framework = FrameworkId("jobs"), .task = TaskId(text)};
}

inline JobId job_of(std::uint32_t i) { return JobId("job-" + std::to_string(i / pieces_of_job)); }

// Returns 250 bytes, of which a fifth is unique to the task, so that they compress no better than
// real ones.
inline Bytes spec_of(std::uint32_t i) {
  char own[60];
  std::uint64_t any = i * 0x9e3779b97f4a7c15u;
  any ^= any >> 29;
  std::snprintf(own, sizeof own, "--shard %u --token %016lx%016lx ", i, any * 0xbf58476d1ce4e5b9u,
                any * 0x94d049bb133111ebu);
  std::string spec = std::string("/usr/local/bin/map --verbose ") + own;
  static const std::string rest =
      "--input s3://bucket/path/of/the/input --output s3://bucket/path/of/the/output "
      "PATH=/usr/local/bin:/usr/bin:/bin HOME=/srv/batch LANG=C.UTF-8 TZ=UTC USER=batch SHELL=sh "
      "TMPDIR=/tmp PWD=/srv/batch/run PAGER=cat EDITOR=vi MAIL=/var/mail/batch";
  spec += ByteView(rest).substr(0, 250 - spec.size());
  return Bytes(ByteView(spec));  // The copy has no spare capacity.
}

// A state with agents, jobs, and room for a task in each of their instances. Without tasks, it has
// no agents either.
class OpenTasks {
 public:
  explicit OpenTasks(std::uint32_t tasks) {
    apply(RaiseFormat{.format = registry::format_newest()});
    const Resources machine = *Resources::parse("cpus:64;mem:262144");
    for (std::uint32_t i = 0; i < (tasks == 0 ? 0 : state_agents); ++i) {
      apply(RegisterAgent{{.id = agent_of(i), .hostname = "host", .total = machine}});
    }
    apply(RegisterFramework{{.id = FrameworkId("jobs"), .name = "jobs"}});
    StageSpec stage{.name = "map", .instances = pieces_of_job};
    stage.command.argv = {"true"};
    stage.resources = *Resources::parse("cpus:0.1;mem:32");
    for (std::uint32_t i = 0; i < tasks; i += pieces_of_job) {
      apply(SubmitJob{.job = {.id = job_of(i), .name = "bench", .stages = {stage}}});
    }
  }
  void launch(std::uint32_t i) {
    static const Resources resources = *Resources::parse("cpus:0.1;mem:32");
    apply(LaunchTask{{.key = task_of(i),
                      .agent = agent_of(i % state_agents),
                      .name = "map",
                      .resources = resources,
                      .job = JobRef{.job = job_of(i), .index = i % pieces_of_job, .attempt = 1},
                      .spec = spec_of(i)}});
  }
  void apply(const ClusterCommand& command) {
    for (const auto& event : state.apply(state.applied().next(), command)) {
      if (event.kind != ClusterEvent::Kind::refused) continue;
      std::printf("refused: %s\n", event.message.c_str());
      std::exit(1);
    }
  }
  ClusterState state;
};

}  // namespace bench
