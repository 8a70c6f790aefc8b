// The messages between a scheduler and the leading master, on the scheduler lane. The scheduler
// dials.
//
// A master that does not lead responds to Subscribe with SchedulerRedirect and closes. After a
// failover, the scheduler subscribes again with the id that it was given. Offers are not stored: a
// failover makes all earlier ones void.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "api/model/records.hpp"
#include "base/compiled_variant.hpp"
#include "cluster/allocator.hpp"
#include "cluster/fields.hpp"
#include "cluster/resources.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

struct Subscribe {
  FrameworkId framework;  // Empty: registers a new framework.
  std::string name;
  std::string role = "*";
  Duration failover_timeout{};
  Bytes info{};         // FrameworkRecord::info
  std::string token{};  // See `Caller::token`.
  // True: its offers also have what is reserved for its role, or for one around it.
  bool takes_reserved = false;
  // True: its offers never have revocable resources (cluster/usage.hpp).
  bool leaves_revocable = false;
  OfferSize offer_size{};
  friend bool operator==(const Subscribe&, const Subscribe&) = default;
};

struct Subscribed {
  FrameworkId framework;
  std::uint64_t term = 0;
  Duration ping_interval{};
  friend bool operator==(const Subscribed&, const Subscribed&) = default;
};

struct SchedulerRedirect {
  std::optional<Endpoint> leader;
  friend bool operator==(const SchedulerRedirect&, const SchedulerRedirect&) = default;
};

// Refuses a call. If `fatal`, it ends the session, because another scheduler has taken over the
// framework or the framework was removed.
struct SchedulerError {
  Error error;
  bool fatal = false;
  friend bool operator==(const SchedulerError&, const SchedulerError&) = default;
};

struct Offer {
  OfferId id;
  AgentId agent;
  std::string hostname;
  Resources resources;    // Not reserved.
  std::string problem{};  // Why other agents are a better choice; mostly empty.
  // The names of what the agent supports (base/task_needs.hpp), sorted.
  std::vector<std::string> features{};
  std::map<std::string, std::string> attributes{};  // "rack" -> "a7"
  std::vector<Reservation> reserved{};              // Parts of the agent's reservations.
  std::vector<Volume> volumes{};
  friend bool operator==(const Offer&, const Offer&) = default;
};

struct Offers {
  std::vector<Offer> offers;
  friend bool operator==(const Offers&, const Offers&) = default;
};

struct Rescind {
  OfferId offer;
  friend bool operator==(const Rescind&, const Rescind&) = default;
};

// Changes reservations or volumes of the offers' agent.
struct OfferOperation {
  std::uint32_t before = 0;  // It is performed before the launch of this task, counted from 0.
  bool is_told = false;      // The framework gets an OperationUpdate.
  OperationRecord operation;
  CLUSTER_FIELDS(before, is_told, operation)
  friend bool operator==(const OfferOperation&, const OfferOperation&) = default;
};

// Launches tasks on offers of one agent. Together they must fit. A task that does not fit ends as
// `error` (reason "invalid_task"), and all tasks on an offer that is no longer valid end as `lost`
// (reason "invalid_offers"). The rest of the offers is returned and declined for `refuse`.
struct Accept {
  std::vector<OfferId> offers;
  std::vector<Bytes> tasks;  // Encoded TaskSpecs.
  Duration refuse = std::chrono::seconds(5);
  // Each task's use of reservations, which is a part of its resources, and its volumes. There
  // is one for each task, or none at all.
  std::vector<TaskDetails> details{};
  std::vector<OfferOperation> operations{};  // Ordered by `before`.
  friend bool operator==(const Accept&, const Accept&) = default;
};

struct Decline {
  std::vector<OfferId> offers;
  Duration refuse = std::chrono::seconds(5);
  friend bool operator==(const Decline&, const Decline&) = default;
};

struct Suppress {
  friend bool operator==(const Suppress&, const Suppress&) = default;
};
struct Revive {
  friend bool operator==(const Revive&, const Revive&) = default;
};

struct Kill {
  TaskId task;
  friend bool operator==(const Kill&, const Kill&) = default;
};

// Repeated until it is acknowledged; for each task one at a time and in order. Sequence 0 (a
// response to Reconcile) needs no acknowledgement.
struct Update {
  TaskStatus status;
  friend bool operator==(const Update&, const Update&) = default;
};

struct Acknowledge {
  TaskId task;
  std::uint64_t sequence = 0;
  friend bool operator==(const Acknowledge&, const Acknowledge&) = default;
};

// Asks for the current state of these tasks; if empty, of all that have not ended. Unknown tasks
// are reported as lost (reason "reconciliation").
struct Reconcile {
  std::vector<TaskId> tasks;
  friend bool operator==(const Reconcile&, const Reconcile&) = default;
};

struct Teardown {  // Removes the framework and kills its tasks.
  friend bool operator==(const Teardown&, const Teardown&) = default;
};

// Asks why the framework got no offer in the last round of offers.
struct Explain {
  friend bool operator==(const Explain&, const Explain&) = default;
};
struct Explained {
  std::string why;  // A text for users.
  friend bool operator==(const Explained&, const Explained&) = default;
};

// Carries bytes between a framework and one of its executors, in both directions. It is delivered
// at most once.
struct ExecutorMessage {
  AgentId agent;    // May be empty in messages to executors.
  TaskId executor;  // The task that is the executor.
  Bytes data;
  friend bool operator==(const ExecutorMessage&, const ExecutorMessage&) = default;
};

// The result of an operation, or why it was refused.
struct OperationUpdate {
  OperationRecord operation;
  bool is_kept = false;  // It is repeated at each subscription until it is acknowledged.
  CLUSTER_FIELDS(operation, is_kept)
  friend bool operator==(const OperationUpdate&, const OperationUpdate&) = default;
};
struct OperationAcknowledgement {
  OperationId operation;
  friend bool operator==(const OperationAcknowledgement&,
                         const OperationAcknowledgement&) = default;
};

struct SchedulerPing {
  friend bool operator==(const SchedulerPing&, const SchedulerPing&) = default;
};
struct SchedulerPong {
  friend bool operator==(const SchedulerPong&, const SchedulerPong&) = default;
};

struct SchedulerMessageTypes
    : TypeList<Subscribe, Subscribed, SchedulerRedirect, SchedulerError, Offers, Rescind, Accept,
               Decline, Suppress, Revive, Kill, Update, Acknowledge, Reconcile, Teardown,
               SchedulerPing, SchedulerPong, Explain, Explained, ExecutorMessage, OperationUpdate,
               OperationAcknowledgement> {
  static VariantKinds kinds();
};
using SchedulerMessage = CompiledVariant<SchedulerMessageTypes>;

Bytes encode(const SchedulerMessage&);
Result<SchedulerMessage> decode_scheduler_message(ByteView);

}  // namespace cluster::wire
