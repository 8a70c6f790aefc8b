// A launcher around another one. It passes everything on; derived classes change or observe a part.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/launcher.hpp"

namespace cluster::agentlib {

class LauncherLayer : public Launcher, protected LaunchObserver {
 public:
  explicit LauncherLayer(std::unique_ptr<Launcher> inner) : inner_(std::move(inner)) {}

  void start(LaunchObserver& observer, const std::vector<TaskRow>& known) override {
    observer_ = &observer;
    inner_->start(*this, known);
  }
  void give_secrets(const TaskKey& key, const std::vector<wire::TaskSecret>& values) override {
    inner_->give_secrets(key, values);
  }
  void launch(const TaskKey& key, const Bytes& spec, bool ends_with_agent) override {
    inner_->launch(key, spec, ends_with_agent);
  }
  void restart(const TaskKey& key, const Bytes& spec, bool ends_with_agent,
               std::uint32_t restarts) override {
    inner_->restart(key, spec, ends_with_agent, restarts);
  }
  void terminate(const TaskKey& key) override { inner_->terminate(key); }
  void destroy(const TaskKey& key) override { inner_->destroy(key); }
  void destroy_without_disk(const TaskKey& key) override { inner_->destroy_without_disk(key); }
  void restart_container(const TaskKey& key, const std::string& name) override {
    inner_->restart_container(key, name);
  }
  void set_limits(const TaskKey& key, const Bytes& spec, const Resources& for_tasks) override {
    inner_->set_limits(key, spec, for_tasks);
  }
  void forget(const TaskKey& key) override { inner_->forget(key); }
  void release_files(const std::vector<TaskId>& tasks, const OnHeldFiles& done) override {
    inner_->release_files(tasks, done);
  }
  void resolve_image(const wire::ResolveImage& request, OnDigest done) override {
    inner_->resolve_image(request, std::move(done));
  }
  Result<wire::FetchedJobFiles> fetch_job_files(const wire::FetchJobFiles& request) override {
    return inner_->fetch_job_files(request);
  }
  std::string isolation() const override { return inner_->isolation(); }

 protected:
  void on_task_started(const TaskKey& key) override { observer_->on_task_started(key); }
  void on_image_check(const TaskKey& key, const HealthCheck& check) override {
    observer_->on_image_check(key, check);
  }
  void on_task_images(const TaskKey& key, const std::string& digests) override {
    observer_->on_task_images(key, digests);
  }
  void on_task_ports(const TaskKey& key, const std::string& ports) override {
    observer_->on_task_ports(key, ports);
  }
  void on_task_progress(const TaskKey& key, const std::string& message) override {
    observer_->on_task_progress(key, message);
  }
  void on_oom_kills(const TaskKey& key, std::uint32_t count) override {
    observer_->on_oom_kills(key, count);
  }
  void on_task_stages(const TaskKey& key, const std::vector<wire::TaskSpan>& stages) override {
    observer_->on_task_stages(key, stages);
  }
  void on_task_ended(const TaskKey& key, const TaskEnd& end) override {
    observer_->on_task_ended(key, end);
  }
  void on_problems(const std::vector<AgentProblem>& problems) override {
    observer_->on_problems(problems);
  }

  Launcher& inner() { return *inner_; }
  LaunchObserver& observer() { return *observer_; }

 private:
  std::unique_ptr<Launcher> inner_;
  LaunchObserver* observer_ = nullptr;  // Set by `start`.
};

}  // namespace cluster::agentlib
