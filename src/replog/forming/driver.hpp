// Performs the core's decisions: asks addresses, stores the note and queries the discovery. Node
// thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "replog/forming/core.hpp"
#include "replog/forming/links.hpp"
#include "runtime/host.hpp"
#include "runtime/open_calls.hpp"

namespace cluster::forming {

struct DriverOptions {
  std::string directory;  // Must be locked by the caller.
  CoreOptions core;
  Discovery discovery;
  std::string secret;
  std::function<void(const FormingStatus&)> on_status;  // Called where the host delivers.
};

class Driver final : private LinkUser {
 public:
  Driver(runtime::Host&, runtime::ListenerId, DriverOptions, Note);
  ~Driver() override;

  FormingStatus status() const;

  // Completes with the note once it is done and the other founders know it. The caller must destroy
  // this object then, but not from inside the call.
  void finish(Promise<Note>, const CallOptions&);

 private:
  struct Waiting {
    Promise<Note> promise;
    runtime::OpenCall call;
  };

  void on_request(runtime::SessionId, KeyKind, const Message&) override;
  void on_response(const Endpoint& asked, const Message&, const Certified&) override;
  void on_unreachable(const Endpoint& asked, const Error& why) override;

  void wake();
  void look_at_discovery();
  void take_addresses(Result<std::vector<Endpoint>>);
  void perform(Effects);
  void store(Note);
  void tell_status();
  void end();
  void set_alarm();
  void give_up(std::uint64_t call, Errc why);

  runtime::Host& host_;
  DriverOptions options_;
  Logger log_;
  Core core_;
  Links links_;
  runtime::OpenCalls calls_;
  std::vector<Waiting> waiting_;
  std::unique_ptr<runtime::Alarm> alarm_;
  Time discover_at_;  // `time_never` while a query is running.
  std::string discovery_error_;
  Time done_at_ = time_never;     // When the note was done.
  std::optional<Error> failure_;  // Set if the disk failed.
  FormingStatus told_;
  std::string logged_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::forming
