// How a keeper uses rows: it starts and stops pieces as the tables say, writes this copy's own
// rows, and writes the tables while it coordinates.
#include <algorithm>
#include <utility>

#include "registry/key_registry_core.hpp"
#include "registry/work/calls/exchange.hpp"
#include "registry/work/codec.hpp"
#include "registry/work/keeper.hpp"

namespace cluster::work {
namespace {

// Limits of one transaction, because it is one log entry.
constexpr std::size_t write_bytes_max = 700 << 10;
constexpr std::size_t write_rows_max = 100;
constexpr std::size_t kind_size_max = 256;
constexpr std::size_t provided_specs_max = 100;

class Batch {
 public:
  bool has_room_for(const Bytes& value, std::size_t more_bytes = 0) const {
    return writes_.then.empty() ||
           (std::max(writes_.then.size(), writes_.when.size()) < write_rows_max &&
            bytes_ + value.size() + more_bytes <= write_bytes_max);
  }
  void put(std::string key, Bytes value, LeaseId lease = {}) {
    bytes_ += value.size();
    writes_.then.emplace_back(
        PutKey{.key = std::move(key), .value = std::move(value), .lease = lease});
  }
  void expect(const std::string& key, Revision modified) {
    writes_.when.push_back(Compare::to_modified(key, Compare::Is::equal, modified));
  }
  bool empty() const { return writes_.then.empty(); }
  Transaction take() { return std::move(writes_); }

 private:
  Transaction writes_;
  std::size_t bytes_ = 0;
};

Result<void> check(const std::string& kind, const WorkSpec& spec) {
  auto wrong = [&kind](const std::string& what) {
    return Error{Errc::invalid_argument, "work \"" + kind + "\": " + what};
  };
  if (kind.empty() || kind.size() > kind_size_max) {
    return wrong("its name must have 1 to " + std::to_string(kind_size_max) + " bytes");
  }
  std::string problem = problem_of(spec);
  if (!problem.empty()) return wrong(problem);
  return {};
}

// Returns `next`, in which the fields that are as in `previous` keep their `present` values.
WorkSpec merge_specs(const WorkSpec& present, const WorkSpec& previous, const WorkSpec& next) {
  WorkSpec merged = next;
  const auto keep = [&](auto... fields) {
    if (((previous.*fields == next.*fields) && ...)) ((merged.*fields = present.*fields), ...);
  };
  keep(&WorkSpec::count);
  keep(&WorkSpec::per_member_max);
  keep(&WorkSpec::spread_over);
  keep(&WorkSpec::each);
  keep(&WorkSpec::is_sticky);
  keep(&WorkSpec::may_overlap);
  keep(&WorkSpec::members_min);
  keep(&WorkSpec::moves_max);
  keep(&WorkSpec::retry_min, &WorkSpec::retry_max);  // These are valid only together.
  keep(&WorkSpec::start_timeout);
  keep(&WorkSpec::health_interval);
  keep(&WorkSpec::health_timeout);
  return merged;
}

// Returns the specification that the kind has after a copy has provided `spec`, if that is another.
// Without a list of earlier ones, the present specification may be a later declaration.
std::optional<WorkSpec> spec_after_provide(const KindView& kind, const WorkSpec& spec) {
  if (!kind.spec_modified) return spec;
  if (!kind.spec || kind.provided.empty() || std::ranges::count(kind.provided, spec) > 0)
    return std::nullopt;
  return merge_specs(*kind.spec, kind.provided.back(), spec);
}

// Returns the list of provided specifications with this one, if it lacks it.
std::optional<std::vector<WorkSpec>> list_after_provide(const KindView& kind,
                                                        const WorkSpec& spec) {
  std::vector<WorkSpec> all = kind.provided;
  const bool is_unreadable = all.empty() && kind.provided_modified;
  if (is_unreadable || std::ranges::count(all, spec) > 0) return std::nullopt;
  if (all.size() >= provided_specs_max) all.erase(all.begin());
  all.push_back(spec);
  return all;
}

}  // namespace

// Declarations and responses of the program.

Result<void> Keeper::provide(const std::string& kind, WorkSpec spec, WorkHandlers handlers) {
  auto checked = check(kind, spec);
  if (!checked) return checked;
  if (!handlers.start) {
    return Error{Errc::invalid_argument, "work \"" + kind + "\": it needs a `start`"};
  }
  {
    std::lock_guard lock(mutex_);
    if (!provided_.insert(kind).second) {
      return Error{Errc::already_exists, "work \"" + kind + "\": this copy offers it already"};
    }
  }
  const bool asks_health = handlers.health != nullptr;
  Offer offer{.handlers = std::move(handlers),
              .declared = std::move(spec),
              .holder = Holder(asks_health),
              .instances = {}};
  soon([this, kind, offer = std::move(offer)]() mutable {
    offers_.emplace(kind, std::move(offer));
  });
  return {};
}

Op<Revision> Keeper::declare(const std::string& kind, const WorkSpec& spec,
                             const CallOptions& options) {
  auto checked = check(kind, spec);
  if (!checked) return Op<Revision>::ready(std::move(checked).error());
  soon([this, kind] {
    if (const auto offer = offers_.find(kind); offer != offers_.end())
      offer->second.is_superseded = true;
  });
  return registry_->put(spec_key(kind), encode(spec), {.space = options_.space, .call = options});
}

void Keeper::watch(const std::string& kind,
                   std::function<void(const std::vector<PieceOwner>&)> observer) {
  soon([this, watcher = std::make_unique<Watcher>(
                  Watcher{kind, std::move(observer), std::nullopt})]() mutable {
    watchers_.push_back(std::move(watcher));
    has_news_ = true;
  });
}

void Keeper::on_word(const std::string& kind, std::uint32_t piece, Revision token,
                     Instance::Word word, std::string why) {
  Offer& offer = offers_.at(kind);
  const KindView* known = view_.kind(kind);
  const WorkSpec spec = known && known->spec ? *known->spec : WorkSpec();
  switch (word) {
    case Instance::Word::ready: offer.holder.on_ready(host_.now(), spec, piece, token); return;
    case Instance::Word::healthy: offer.holder.on_healthy(host_.now(), spec, piece, token); return;
    case Instance::Word::idle: return;
    case Instance::Word::stopped: offer.holder.on_stopped(piece, token); break;
    case Instance::Word::failed: offer.holder.on_failed(piece, token, std::move(why)); break;
  }
  auto found = offer.instances.find(piece);
  if (found == offer.instances.end() || found->second->token != token) return;
  found->second->stop(StopReason::moved);  // Completes later calls of `stopping`.
  offer.instances.erase(found);
  offer.is_stale = true;  // A newer token may have waited for this.
}

// Actions for the program.

void Keeper::follow_tables(Time now) {
  // Used if the rows were deleted: pieces that run here belong to nobody then.
  const KindView nothing{};
  for (auto& [name, offer] : offers_) {
    const KindView* known = view_.kind(name);
    const KindView& kind = known ? *known : nothing;
    Holder::Actions actions;
    if (std::exchange(offer.is_stale, false)) {
      offer.holder.follow(now, view_, kind, has_given_up_ ? LeaseId() : self_, actions);
    }
    // Check deadlines even if the specification cannot be read, because a newer version may have
    // written it.
    if (offer.holder.deadline() <= now) {
      offer.holder.on_time(now, kind.spec.value_or(WorkSpec()), actions);
    }
    act(name, offer, actions);
    if (is_over_) return;
  }
}

void Keeper::act(const std::string& kind, Offer& offer, const Holder::Actions& actions) {
  for (const Holder::Action& action : actions) {
    if (is_over_) return;
    if (action.kind == Holder::Action::Kind::start) {
      auto tell = [weak = weak_from_this()](const Instance& of, Instance::Word word,
                                            std::string why) {
        auto self = weak.lock();
        if (!self) return;
        self->soon([raw = self.get(), name = of.kind, piece = of.number, token = of.token, word,
                    why = std::move(why)]() mutable {
          raw->on_word(name, piece, token, word, std::move(why));
        });
      };
      auto sure_until = [weak = std::weak_ptr(registry_), lease = self_] {
        const auto registry = weak.lock();
        return registry ? RegistryAccess::backend(*registry).sure_until(lease) : Time();
      };
      auto instance = std::make_shared<Instance>(
          kind, action.piece, action.token, action.former,
          Instance::Lease{.id = self_, .sure_until = std::move(sure_until)}, host_.delivery(),
          std::move(tell));
      offer.instances[action.piece] = instance;
      offer.handlers.start(WorkAccess::piece(std::move(instance)));
      continue;
    }
    auto found = offer.instances.find(action.piece);
    if (found == offer.instances.end()) continue;
    const auto instance = found->second;
    if (action.kind == Holder::Action::Kind::ask) {
      offer.handlers.health(WorkAccess::piece(instance));
      continue;
    }
    stop_after_calls(instance, action.reason);
  }
}

void Keeper::stop_all(StopReason reason) {
  for (auto& [kind, offer] : offers_) {
    Holder::Actions actions;
    offer.holder.stop_all(reason, actions);
    act(kind, offer, actions);
    offer.is_stale = true;
  }
}

bool Keeper::has_pieces() const {
  return std::any_of(offers_.begin(), offers_.end(),
                     [](const auto& one) { return one.second.holder.size() > 0; });
}

void Keeper::tell(Watcher& watcher) {
  const KindView* kind = view_.kind(watcher.kind);
  if (!kind || !kind->spec) return;
  const bool is_first = !watcher.seen;
  if (is_first) watcher.seen.emplace();
  const std::size_t known = watcher.seen->size();
  watcher.seen->resize(kind->spec->count);
  std::vector<PieceOwner> changed;
  for (std::uint32_t piece = 0; piece < kind->spec->count; ++piece) {
    Watcher::Seen now{.owner = {}, .token = {}, .state = view_.state(*kind, piece)};
    if (now.state != PieceOwner::State::waiting) {
      now.owner = kind->table.rows[piece].owner;
      now.token = kind->table.rows[piece].token;
    }
    Watcher::Seen& seen = (*watcher.seen)[piece];
    if (piece < known && seen == now) continue;
    seen = now;
    changed.push_back(view_.owner(*kind, piece, self_));
  }
  if (is_first || !changed.empty() || known > kind->spec->count) watcher.observer(changed);
}

// Rows for the other copies.

Member Keeper::own_row() const {
  Member row{.name = options_.member,
             .address = options_.address,
             .attributes = options_.attributes,
             .capacity = options_.capacity,
             .kinds = {},
             .is_leaving = is_leaving_};
  for (const auto& [kind, offer] : offers_) row.kinds.insert(kind);
  return row;
}

Contact Keeper::own_contact() const {
  Contact contact = exchange_->contact();
  contact.version = options_.version;
  if (!contact.copy || !registry_->is_member()) return contact;
  contact.node = registry_->log().self();
  for (const MemberInfo& member : registry_->log().members().members) {
    if (member.id == contact.node && contact.endpoint == Endpoint())
      contact.endpoint = member.endpoint;
  }
  return contact;
}

void Keeper::write_own_rows() {
  if (!has_view_ || !session_ || !own_writer_.is_free(view_)) return;
  Batch batch;
  const Member* known = view_.member(self_);
  const Member row = own_row();
  if (!known || *known != row) batch.put(member_key(self_), encode(row), self_);
  const auto written = view_.contacts().find(self_);
  if (const Contact contact = own_contact();
      contact != (written != view_.contacts().end() ? written->second : Contact()))
    batch.put(contact_key(self_), encode(contact), self_);
  const KindView nothing{};
  for (auto& [name, offer] : offers_) {
    if (!offer.declared) continue;
    const KindView* found = view_.kind(name);
    const KindView& kind = found ? *found : nothing;
    auto spec = spec_after_provide(kind, *offer.declared);
    if (offer.is_superseded && kind.spec_modified) spec.reset();
    const auto list = list_after_provide(kind, *offer.declared);
    if (!spec && !list) {
      offer.declared.reset();
      continue;
    }
    Bytes listed = list ? encode_provided(*list) : Bytes();
    if (!batch.has_room_for(listed)) break;
    batch.expect(spec_key(name), kind.spec_modified);
    batch.expect(provided_key(name), kind.provided_modified);
    if (spec) batch.put(spec_key(name), encode(*spec));
    if (list) batch.put(provided_key(name), std::move(listed));
    offer.is_declaring = true;
  }
  for (const auto& [name, offer] : offers_) {
    const KindView* kind = view_.kind(name);
    if (!kind || !known) continue;
    auto report = kind->reports.find(self_);
    const Report told = report == kind->reports.end() ? Report() : report->second;
    if (offer.holder.is_told(told, self_)) continue;
    Bytes value = encode(offer.holder.report(self_));
    if (!batch.has_room_for(value)) break;
    batch.put(report_key(self_, name), std::move(value), self_);
  }
  if (!batch.empty()) write(&Keeper::own_writer_, batch.take());
}

void Keeper::coordinate(Time now) {
  const bool decides = has_view_ && session_ && view_.coordinator() == self_;
  if (!decides || !table_writer_.is_free(view_)) return;
  if (!has_changed_ && now < coordinator_.deadline()) return;
  has_changed_ = false;
  Batch batch;
  for (Coordinator::Change& change : coordinator_.decide(now, view_)) {
    Bytes value = encode(change.table);
    Bytes versions = change.versions.empty() ? Bytes() : encode_versions(change.versions);
    if (!batch.has_room_for(value, versions.size())) {
      has_changed_ = true;  // The rest follows in the next transaction.
      break;
    }
    const std::string key = table_key(change.kind);
    batch.expect(key, change.was);
    batch.put(key, std::move(value));
    if (!versions.empty()) batch.put(versions_key(change.kind), std::move(versions));
  }
  if (!batch.empty()) write(&Keeper::table_writer_, batch.take());
}

void Keeper::write(Writer Keeper::*writer, Transaction rows) {
  (this->*writer).is_busy = true;
  session_->transact(std::move(rows), {.space = options_.space})
      .then([weak = weak_from_this(), writer](const Result<TransactionResult>& done) {
        auto self = weak.lock();
        if (self && !self->is_over_) self->on_written(writer, done);
      });
}

void Keeper::on_written(Writer Keeper::*writer, const Result<TransactionResult>& done) {
  (this->*writer).is_busy = false;
  const bool is_done = done && done->succeeded;
  const bool is_own = writer == &Keeper::own_writer_;
  // If another copy has declared a kind first, the view shows that before the next attempt.
  const bool is_settled = is_done || (done && is_own);
  if (is_settled) (this->*writer).known_at = done->revision;
  if (is_own) {
    for (auto& [kind, offer] : offers_) {
      if (std::exchange(offer.is_declaring, false) && is_done) offer.declared.reset();
    }
  }
  if (is_settled) return soon([] {});
  // Another copy decided, or the log has no leader. Decide again from the then current state.
  if (writer == &Keeper::table_writer_) has_changed_ = true;
  if (!done && done.error().code == Errc::too_large) {
    logger_.error("cannot write its rows", "why", done.error().message());
  }
  retry_soon();
}

}  // namespace cluster::work
