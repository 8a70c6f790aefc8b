// Calls the URLs of failed jobs at the leading master.
//
// Created when this master begins to lead, and destroyed when it stops. Node thread only.
#pragma once

#include <memory>
#include <vector>

#include "master/control/http.hpp"
#include "master/controllers/notices/core.hpp"
#include "master/driver.hpp"
#include "runtime/host.hpp"

namespace cluster::notices {

class NoticeManager {
 public:
  // `state` and the driver must outlive this object. `http` may be empty; then all calls fail.
  NoticeManager(runtime::Host&, const ClusterState& state, master::MasterDriver&,
                services::HttpClient http, NoticeTuning = {});
  NoticeManager(const NoticeManager&) = delete;
  NoticeManager& operator=(const NoticeManager&) = delete;

  // Call it after each applied entry, when the state already shows the effects.
  void on_applied(const std::vector<ClusterEvent>&);

  Metrics metrics() const { return core_.metrics(); }

 private:
  void settle();
  void call(const FailureNotice&);
  void set_alarm() { alarm_->set(core_.deadline()); }

  runtime::Host& host_;
  master::MasterDriver& master_;
  const services::HttpClient http_;
  NoticeCore core_;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::notices
