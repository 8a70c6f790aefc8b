#include "api/wire/common_codec.hpp"
#include "api/wire/field_codec.hpp"
#include "api/wire/scheduler_messages.hpp"
#include "base/text/parse.hpp"
#include "schema/scheduler.capnp.h"

namespace cluster::wire {
namespace {

namespace scheduler = schema::scheduler;

using OfferIds = capnp::List<std::uint64_t>;

void write_offer_ids(OfferIds::Builder out, const std::vector<OfferId>& offers) {
  for (unsigned i = 0; i < out.size(); ++i) out.set(i, offers[i].value());
}

OfferId read_offer_id(Decoding& decoding, std::uint64_t id) {
  if (id == 0) decoding.fail("an offer has the id 0; ids begin at 1");
  return OfferId(id);
}

std::vector<OfferId> read_offer_ids(Decoding& decoding, OfferIds::Reader in) {
  std::vector<OfferId> offers;
  offers.reserve(in.size());
  for (std::uint64_t id : in) offers.push_back(read_offer_id(decoding, id));
  return offers;
}

std::string joined(const std::vector<std::string>& words) {
  std::string text;
  for (const std::string& word : words) text += (text.empty() ? "" : " ") + word;
  return text;
}

// There is one overload per message; each sets its member of the union.
void write_message(scheduler::SchedulerMessage::Builder out, const Subscribe& message) {
  auto body = out.initSubscribe();
  body.setFramework(to_text(message.framework.value()));
  body.setName(to_text(message.name));
  body.setRole(to_text(message.role));
  body.setFailoverTimeout(to_wire(message.failover_timeout));
  if (!message.info.empty()) body.setInfo(to_data(message.info.view()));
  if (!message.token.empty()) body.setToken(to_text(message.token));
  body.setTakesReserved(message.takes_reserved);
  body.setLeavesRevocable(message.leaves_revocable);
  const auto& [least, most] = message.offer_size;
  write_resources(least, [&](unsigned n) { return body.initOfferLeast(n); });
  write_resources(most, [&](unsigned n) { return body.initOfferMost(n); });
}
void write_message(scheduler::SchedulerMessage::Builder out, const Subscribed& message) {
  auto body = out.initSubscribed();
  body.setFramework(to_text(message.framework.value()));
  body.setTerm(message.term);
  body.setPingInterval(to_wire(message.ping_interval));
}
void write_message(scheduler::SchedulerMessage::Builder out, const SchedulerRedirect& message) {
  auto body = out.initRedirect();
  if (message.leader) write(body.initLeader(), *message.leader);
}
void write_message(scheduler::SchedulerMessage::Builder out, const SchedulerError& message) {
  auto body = out.initError();
  write(body.initError(), message.error);
  body.setFatal(message.fatal);
}
void write_message(scheduler::SchedulerMessage::Builder out, const Offers& message) {
  auto offers = out.initOffers(list_size(message.offers));
  for (unsigned i = 0; i < offers.size(); ++i) {
    const Offer& offer = message.offers[i];
    offers[i].setId(offer.id.value());
    offers[i].setAgent(to_text(offer.agent.value()));
    offers[i].setHostname(to_text(offer.hostname));
    offers[i].setProblem(to_text(offer.problem));
    if (!offer.features.empty()) offers[i].setFeatures(to_text(joined(offer.features)));
    if (!offer.attributes.empty()) {
      write(offers[i].initAttributes(list_size(offer.attributes)), offer.attributes);
    }
    write_resources(offer.resources, [&](unsigned n) { return offers[i].initResources(n); });
    write_items([&](unsigned n) { return offers[i].initReserved(n); }, offer.reserved);
    write_items([&](unsigned n) { return offers[i].initVolumes(n); }, offer.volumes);
  }
}
void write_message(scheduler::SchedulerMessage::Builder out, const Rescind& message) {
  out.setRescind(message.offer.value());
}
void write_message(scheduler::SchedulerMessage::Builder out, const Accept& message) {
  auto body = out.initAccept();
  write_offer_ids(body.initOffers(list_size(message.offers)), message.offers);
  auto tasks = body.initTasks(list_size(message.tasks));
  for (unsigned i = 0; i < tasks.size(); ++i) tasks.set(i, to_data(message.tasks[i].view()));
  body.setRefuse(to_wire(message.refuse));
  if (!message.details.empty()) {
    auto details = body.initDetails(list_size(message.details));
    for (unsigned i = 0; i < details.size(); ++i) write(details[i], message.details[i]);
  }
  write_items([&](unsigned n) { return body.initOperations(n); }, message.operations);
}
void write_message(scheduler::SchedulerMessage::Builder out, const Decline& message) {
  auto body = out.initDecline();
  write_offer_ids(body.initOffers(list_size(message.offers)), message.offers);
  body.setRefuse(to_wire(message.refuse));
}
void write_message(scheduler::SchedulerMessage::Builder out, const Suppress&) { out.setSuppress(); }
void write_message(scheduler::SchedulerMessage::Builder out, const Revive&) { out.setRevive(); }
void write_message(scheduler::SchedulerMessage::Builder out, const Kill& message) {
  out.setKill(to_text(message.task.value()));
}
void write_message(scheduler::SchedulerMessage::Builder out, const Update& message) {
  write(out.initUpdate(), message.status);
}
void write_message(scheduler::SchedulerMessage::Builder out, const Acknowledge& message) {
  auto body = out.initAcknowledge();
  body.setTask(to_text(message.task.value()));
  body.setSequence(message.sequence);
}
void write_message(scheduler::SchedulerMessage::Builder out, const Reconcile& message) {
  auto tasks = out.initReconcile(list_size(message.tasks));
  for (unsigned i = 0; i < tasks.size(); ++i) tasks.set(i, to_text(message.tasks[i].value()));
}
void write_message(scheduler::SchedulerMessage::Builder out, const Teardown&) { out.setTeardown(); }
void write_message(scheduler::SchedulerMessage::Builder out, const SchedulerPing&) {
  out.setPing();
}
void write_message(scheduler::SchedulerMessage::Builder out, const SchedulerPong&) {
  out.setPong();
}
void write_message(scheduler::SchedulerMessage::Builder out, const Explain&) { out.setExplain(); }
void write_message(scheduler::SchedulerMessage::Builder out, const Explained& message) {
  out.setExplained(to_text(message.why));
}
void write_message(scheduler::SchedulerMessage::Builder out, const ExecutorMessage& message) {
  auto body = out.initExecutorMessage();
  body.setAgent(to_text(message.agent.value()));
  body.setExecutor(to_text(message.executor.value()));
  body.setData(to_data(message.data.view()));
}

void write_message(scheduler::SchedulerMessage::Builder out, const OperationUpdate& message) {
  write_fields(out.initOperationUpdate(), message);
}
void write_message(scheduler::SchedulerMessage::Builder out,
                   const OperationAcknowledgement& message) {
  out.setOperationAcknowledgement(to_text(message.operation.value()));
}

Subscribe read_subscribe(Decoding& decoding, scheduler::Subscribe::Reader in) {
  return {.framework = read_optional_id<FrameworkId>(decoding, in.getFramework(), "framework"),
          .name = from_text(in.getName()),
          .role = from_text(in.getRole()),
          .failover_timeout = read_duration(decoding, in.getFailoverTimeout(), "failover timeout"),
          .info = from_data(in.getInfo()),
          .token = from_text(in.getToken()),
          .takes_reserved = in.getTakesReserved(),
          .leaves_revocable = in.getLeavesRevocable(),
          .offer_size = {.least = read(decoding, in.getOfferLeast()),
                         .most = read(decoding, in.getOfferMost())}};
}

Subscribed read_subscribed(Decoding& decoding, scheduler::Subscribed::Reader in) {
  return {.framework = read_id<FrameworkId>(decoding, in.getFramework(), "framework"),
          .term = in.getTerm(),
          .ping_interval = read_duration(decoding, in.getPingInterval(), "ping interval")};
}

SchedulerRedirect read_redirect(Decoding& decoding, scheduler::SchedulerRedirect::Reader in) {
  SchedulerRedirect redirect;
  if (in.hasLeader()) redirect.leader = read(decoding, in.getLeader());
  return redirect;
}

Offers read_offers(Decoding& decoding, capnp::List<scheduler::Offer>::Reader in) {
  Offers offers;
  offers.offers.reserve(in.size());
  for (auto offer : in) {
    offers.offers.push_back(
        {.id = read_offer_id(decoding, offer.getId()),
         .agent = read_id<AgentId>(decoding, offer.getAgent(), "agent"),
         .hostname = from_text(offer.getHostname()),
         .resources = read(decoding, offer.getResources()),
         .problem = from_text(offer.getProblem()),
         .features = split<std::string>(from_text(offer.getFeatures()), " ", EmptyFields::drop),
         .attributes = read(decoding, offer.getAttributes()),
         .reserved = read_items<Reservation>(decoding, offer.getReserved()),
         .volumes = read_items<Volume>(decoding, offer.getVolumes())});
  }
  return offers;
}

Accept read_accept(Decoding& decoding, scheduler::Accept::Reader in) {
  Accept accept{.offers = read_offer_ids(decoding, in.getOffers()),
                .tasks = {},
                .refuse = read_duration(decoding, in.getRefuse(), "refusal")};
  accept.tasks.reserve(in.getTasks().size());
  for (auto task : in.getTasks()) accept.tasks.push_back(from_data(task));
  for (auto one : in.getDetails()) accept.details.push_back(read(decoding, one));
  accept.operations = read_items<OfferOperation>(decoding, in.getOperations());
  return accept;
}

Decline read_decline(Decoding& decoding, scheduler::Decline::Reader in) {
  return {.offers = read_offer_ids(decoding, in.getOffers()),
          .refuse = read_duration(decoding, in.getRefuse(), "refusal")};
}

Update read_update(Decoding& decoding, schema::spec::TaskStatus::Reader in) {
  Update update{.status = read(decoding, in)};
  if (!update.status.task) decoding.fail("an update does not name its task");
  return update;
}

Acknowledge read_acknowledge(Decoding& decoding, scheduler::Acknowledge::Reader in) {
  return {.task = read_id<TaskId>(decoding, in.getTask(), "task"), .sequence = in.getSequence()};
}

Reconcile read_reconcile(Decoding& decoding, capnp::List<capnp::Text>::Reader in) {
  Reconcile reconcile;
  reconcile.tasks.reserve(in.size());
  for (auto task : in) reconcile.tasks.push_back(read_id<TaskId>(decoding, task, "task"));
  return reconcile;
}

ExecutorMessage read_executor_message(Decoding& decoding, scheduler::ExecutorMessage::Reader in) {
  return {.agent = read_optional_id<AgentId>(decoding, in.getAgent(), "agent"),
          .executor = read_id<TaskId>(decoding, in.getExecutor(), "executor"),
          .data = from_data(in.getData())};
}

SchedulerMessage read_scheduler_message(scheduler::SchedulerMessage::Reader in,
                                        Decoding& decoding) {
  using Wire = scheduler::SchedulerMessage;
  switch (in.which()) {
    case Wire::NONE: break;
    case Wire::SUBSCRIBE: return read_subscribe(decoding, in.getSubscribe());
    case Wire::SUBSCRIBED: return read_subscribed(decoding, in.getSubscribed());
    case Wire::REDIRECT: return read_redirect(decoding, in.getRedirect());
    case Wire::ERROR:
      return SchedulerError{.error = read(decoding, in.getError().getError()),
                            .fatal = in.getError().getFatal()};
    case Wire::OFFERS: return read_offers(decoding, in.getOffers());
    case Wire::RESCIND: return Rescind{.offer = read_offer_id(decoding, in.getRescind())};
    case Wire::ACCEPT: return read_accept(decoding, in.getAccept());
    case Wire::DECLINE: return read_decline(decoding, in.getDecline());
    case Wire::SUPPRESS: return Suppress{};
    case Wire::REVIVE: return Revive{};
    case Wire::KILL: return Kill{.task = read_id<TaskId>(decoding, in.getKill(), "task")};
    case Wire::UPDATE: return read_update(decoding, in.getUpdate());
    case Wire::ACKNOWLEDGE: return read_acknowledge(decoding, in.getAcknowledge());
    case Wire::RECONCILE: return read_reconcile(decoding, in.getReconcile());
    case Wire::TEARDOWN: return Teardown{};
    case Wire::PING: return SchedulerPing{};
    case Wire::PONG: return SchedulerPong{};
    case Wire::EXPLAIN: return Explain{};
    case Wire::EXPLAINED: return Explained{.why = from_text(in.getExplained())};
    case Wire::EXECUTOR_MESSAGE: return read_executor_message(decoding, in.getExecutorMessage());
    case Wire::OPERATION_UPDATE:
      return read_fields<OperationUpdate>(decoding, in.getOperationUpdate());
    case Wire::OPERATION_ACKNOWLEDGEMENT:
      return OperationAcknowledgement{.operation = read_id<OperationId>(
                                          decoding, in.getOperationAcknowledgement(), "operation")};
  }
  decoding.fail("its kind is not known here");
  return {};
}

}  // namespace

Bytes encode(const SchedulerMessage& message) {
  return encode_as<scheduler::SchedulerMessage>([&](scheduler::SchedulerMessage::Builder root) {
    message.visit([&](const auto& body) { write_message(root, body); });
  });
}

Result<SchedulerMessage> decode_scheduler_message(ByteView bytes) {
  return decode_as<scheduler::SchedulerMessage>(
      bytes, Errc::protocol, "message on the scheduler lane", read_scheduler_message);
}

VariantKinds SchedulerMessageTypes::kinds() { return kinds_of(SchedulerMessageTypes()); }

}  // namespace cluster::wire
