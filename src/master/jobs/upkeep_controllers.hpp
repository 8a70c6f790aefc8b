// The controllers beside the job scheduler. Each carries out the decisions of a pure class.
#pragma once

#include <string>
#include <vector>

#include "master/control/controller.hpp"
#include "master/jobs/bookings/booking_keeper.hpp"
#include "master/jobs/time_limits.hpp"
#include "master/jobs/upload_collector.hpp"

namespace cluster::jobs {

class TimeLimitController final : public master::Controller {
 public:
  explicit TimeLimitController(master::ControllerContext&);

  void on_applied(const std::vector<ClusterEvent>&) override;
  void reconcile(const std::string& key, const master::ControllerTurn&) override;

 private:
  master::ControllerContext& context_;
  TimeLimits limits_;
};

class BookingController final : public master::Controller {
 public:
  explicit BookingController(master::ControllerContext&);

  void on_applied(const std::vector<ClusterEvent>&) override;
  void reconcile(const std::string& key, const master::ControllerTurn&) override;

 private:
  master::ControllerContext& context_;
  BookingKeeper keeper_;
};

class UploadController final : public master::Controller {
 public:
  explicit UploadController(master::ControllerContext&);

  void on_applied(const std::vector<ClusterEvent>&) override;
  void reconcile(const std::string& key, const master::ControllerTurn&) override;

 private:
  master::ControllerContext& context_;
  UploadCollector collector_;
};

}  // namespace cluster::jobs
