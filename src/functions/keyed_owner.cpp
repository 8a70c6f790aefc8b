#include "functions/keyed_owner.hpp"

#include <algorithm>
#include <ranges>
#include <vector>

#include "base/bytes/sha256.hpp"
#include "functions/parts.hpp"

namespace cluster::functions {
namespace {

std::string open_prefix(const Piece& piece) {
  return "functions/open/" + std::to_string(piece.number()) + "/";
}

std::string digest_of(const Recipe& recipe) {
  return sha256_hex(encode_value(recipe.function) + encode_value(recipe.inputs));
}

Ending conflict_of(const std::string& key) {
  return Ending::of(Error{
      Errc::already_exists,
      "the key \"" + key + "\" belongs to a call of another function, or with other arguments"});
}

}  // namespace

Result<void> KeyedOwner::provide() {
  Engine& engine = parts_.engine;
  if (engine.slots == 0) return {};
  const auto start = [own = engine.shared_from_this()](const Piece& piece) {
    own->soon([piece](Parts& parts) { parts.keyed_owner.start(piece); });
  };
  const auto stop = [own = engine.shared_from_this()](const Piece& piece, StopReason why) {
    if (own->refusal()) return piece.stopped();
    own->soon(
        [piece, why](Parts& parts) { parts.keyed_owner.stop(piece, why != StopReason::lost); });
  };
  auto kind =
      engine.work->provide(work::keyed_calls_kind, LateKind::undeclared(keyed_spec), {start, stop});
  return kind ? Result<void>() : kind.error();
}

// Repeats a request until it has an answer, unless the shard stops. Each write is safe to repeat.
template <class Ask, class Then>
void KeyedOwner::persist(const ShardRef& shard, Ask ask, Then then) {
  parts_.engine.loop->then(
      ask(*shard), [this, weak = std::weak_ptr(shard), ask, then](auto result) {
        const ShardRef own = weak.lock();
        if (!own) return;
        if (!result && result.error().code == Errc::fenced) {
          own->piece.failed(result.error().context);
          return stop(own->piece);
        }
        if (result ||
            (!is_worth_asking_again(result.error()) && result.error().code != Errc::overloaded &&
             result.error().outcome != Outcome::maybe))
          return then(own, std::move(result));
        parts_.engine.loop->after(tick_interval, [this, weak, ask, then] {
          if (const ShardRef later = weak.lock()) persist(later, ask, then);
        });
      });
}

void KeyedOwner::start(const Piece& piece) {
  if (const auto former = shards_.find(piece.number()); former != shards_.end())
    stop(auto(former->second->piece));
  const auto claim = [&engine = parts_.engine](const Shard& of) {
    return Fence::claim(*engine.registry, "functions/fences/" + std::to_string(of.piece.number()),
                        of.piece.token(), {.space = engine.work_options.space});
  };
  persist(shards_[piece.number()] = std::make_shared<Shard>(piece), claim,
          [this](const ShardRef& shard, Result<Fence> fence) {
            if (!fence) return shard->piece.failed(fence.error().message()), stop(shard->piece);
            shard->fence = *std::move(fence);
            adopt(shard, KeyRange::prefix(open_prefix(shard->piece)), false);
          });
}

void KeyedOwner::adopt(const ShardRef& of, const KeyRange& range, bool was_handed_over) {
  const auto read = [&engine = parts_.engine, range](const Shard&) {
    return engine.registry->range(range, {}, {.space = engine.work_options.space});
  };
  persist(of, read,
          [this, range, was_handed_over](const ShardRef& shard, const Result<RangeResult>& rows) {
            if (!rows) return shard->piece.failed(rows.error().message()), stop(shard->piece);
            const std::string prefix = open_prefix(shard->piece);
            if (!rows->keys.empty() && rows->keys.front().key == prefix) {
              const auto erase = [prefix](Shard& own) {
                return own.fence->write({DeleteKeys{KeyRange::key(prefix)}});
              };
              return persist(shard, erase,
                             [this, rest = range.after(prefix)](const ShardRef& own,
                                                                const Result<bool>& erased) {
                               adopt(own, rest, erased.has_value());
                             });
            }
            for (const KeyValue& row : rows->keys) {
              auto recipe = decode_value<RecipeRef>(row.value.view());
              if (!recipe) continue;  // The next request for its key replaces it.
              const std::string key = row.key.substr(prefix.size());
              shard->calls.emplace(
                  key, OpenCall{.recipe = *recipe, .digest = digest_of(**recipe), .has_run = true});
              was_handed_over
                  ? run(shard, key)
                  : retry(shard, key, {Errc::unreachable, "the copy that owned its key was lost"});
            }
            if (rows->has_more)
              return adopt(shard, range.after(rows->keys.back().key), was_handed_over);
            shard->is_ready = true;
            shard->piece.ready();
          });
}

void KeyedOwner::stop(const Piece& piece, bool hands_over) {
  const auto found = shards_.find(piece.number());
  if (found == shards_.end() || found->second->piece.token() != piece.token())
    return piece.stopped();
  const ShardRef shard = shards_.extract(found).mapped();
  for (const OpenCall& call : shard->calls | std::views::values) {
    if (call.future) call.future->abandon(Errc::cancelled);
    for (const auto& [link, number] : call.askers | std::views::keys)
      parts_.mesh.send(link, KeyedNews{number});
  }
  if (!hands_over || shard->calls.empty()) return piece.stopped();
  shard->fence->write({PutKey{open_prefix(piece)}}).then([piece](const Result<bool>&) {
    piece.stopped();
  });
}

void KeyedOwner::begin_leaving() {
  for (const ShardRef& shard : shards_ | std::views::values) {
    for (OpenCall& call : shard->calls | std::views::values) call.delays_leaving = true;
  }
}

bool KeyedOwner::delays_leaving() const {
  return std::ranges::any_of(shards_ | std::views::values, [](const ShardRef& shard) {
    return std::ranges::any_of(shard->calls | std::views::values, &OpenCall::delays_leaving);
  });
}

void KeyedOwner::on(LinkId link, const Keyed& request) {
  const auto found = shards_.find(piece_of(request.key, keyed_spec.count));
  if (found == shards_.end() || !found->second->is_ready)
    return parts_.mesh.send(link, KeyedNews{request.number});
  const ShardRef shard = found->second;
  const std::string digest = digest_of(*request.recipe);
  const auto [place, is_new] = shard->calls.try_emplace(request.key, request.recipe, digest);
  OpenCall& call = place->second;
  if (call.future && digest != call.digest)
    return parts_.mesh.send(
        link, KeyedNews{.number = request.number, .ending = conflict_of(request.key)});
  call.askers[{link, request.number}] = digest;
  if (request.cancels && digest == call.digest) {
    call.is_cancelled = true;
    if (call.future) call.future->abandon(Errc::cancelled);
  }
  if (call.future) {
    parts_.mesh.send(link, KeyedNews{request.number, true});
    parts_.dispatcher.end_patience(call.future->number);
  }
  if (is_new) look_up(shard, request.key);
}

void KeyedOwner::look_up(const ShardRef& of, const std::string& key) {
  const auto read = [&engine = parts_.engine, key](const Shard&) {
    return engine.registry->get(result_key(key), {.space = engine.work_options.space});
  };
  persist(
      of, read, [this, key](const ShardRef& shard, const Result<std::optional<KeyValue>>& stored) {
        if (stored && !*stored) return store(shard, key);
        const auto row = stored ? decode_value<ResultRow>((*stored)->value.view()) : stored.error();
        answer(*shard, key, row ? *row : ResultRow{.ending = Ending::of(row.error())});
      });
}

void KeyedOwner::store(const ShardRef& of, const std::string& key) {
  const PutKey put{open_prefix(of->piece) + key, Bytes(encode_value(of->calls.at(key).recipe))};
  const auto write = [put, key](Shard& shard) {
    return shard.fence->write({put}, {Compare::missing(result_key(key))});
  };
  persist(of, write, [this, key](const ShardRef& shard, const Result<bool>& is_new) {
    if (!is_new) return answer(*shard, key, {.ending = Ending::of(is_new.error())});
    *is_new ? run(shard, key) : look_up(shard, key);
  });
}

void KeyedOwner::run(const ShardRef& shard, const std::string& key) {
  Engine& engine = parts_.engine;
  OpenCall& call = shard->calls.at(key);
  for (const auto& [link, number] : call.askers | std::views::keys)
    parts_.mesh.send(link, KeyedNews{number, true});
  call.future = std::make_shared<FutureState>(engine.shared_from_this());
  call.future->listen([&engine, weak = std::weak_ptr(shard), key] {
    engine.soon([weak, key](Parts& parts) {
      if (const ShardRef own = weak.lock()) parts.keyed_owner.on_ended(own, key);
    });
  });
  if (call.is_cancelled) return call.future->abandon(Errc::cancelled);
  parts_.dispatcher.begin({call.future->number, engine.new_family(), call.recipe,
                           Completer(call.future), short_sha256(result_key(key)),
                           call.askers.empty()});
}

void KeyedOwner::retry(const ShardRef& shard, const std::string& key, const Error& why) {
  OpenCall& call = shard->calls.at(key);
  if (call.recipe->attempts_max <= 1)
    return store_result(shard, key, out_of_attempts(call.recipe->name, why));
  ++parts_.engine.counts.retried;
  Recipe next = *call.recipe;
  --next.attempts_max;
  call.recipe = {std::make_shared<const Recipe>(std::move(next))};
  call.has_run = true;
  store(shard, key);
}

void KeyedOwner::on_ended(const ShardRef& shard, const std::string& key) {
  const FutureRef& future = shard->calls.at(key).future;
  if (future->is_interrupted && !future->answer())
    return retry(shard, key, future->answer().error());
  if (const auto& ended = future->answer();
      ended && ended->ref && ended->ref->size > saved_value_size_max) {
    return store_result(
        shard, key,
        Error{Errc::too_large, "the result of a call with a key exceeds 512 KiB", Outcome::maybe});
  }
  parts_.engine.loop->then(
      load(future), [this, weak = std::weak_ptr(shard), key](const Result<Payload>& got) {
        if (const ShardRef own = weak.lock())
          store_result(own, key, got ? Result<Bytes>(Bytes(got->view())) : got.error());
      });
}

// A call that no copy could run leaves no result.
void KeyedOwner::store_result(const ShardRef& of, const std::string& key, Result<Bytes> result) {
  ResultRow row{of->calls.at(key).digest, Ending::of(result)};
  const std::string open = open_prefix(of->piece) + key;
  std::vector<KeyOperation> changes{DeleteKeys{KeyRange::key(open)}};
  if (result || result.error().outcome == Outcome::maybe) {
    changes.emplace_back(PutKey{result_key(key), Bytes(encode_value(row))});
  } else {
    row.ending.failure->may_have_run = of->calls.at(key).has_run;
  }
  // The condition fails only if an earlier attempt was applied.
  const auto write = [changes, key](Shard& shard) {
    return shard.fence->write(changes, {Compare::missing(result_key(key))});
  };
  persist(of, write, [this, key, row](const ShardRef& shard, const Result<bool>& is_first) {
    if (is_first) return *is_first ? answer(*shard, key, row) : look_up(shard, key);
    const Error why{is_first.error().code, "cannot store the result: " + is_first.error().context,
                    Outcome::maybe};
    answer(*shard, key, {.ending = Ending::of(why)});
  });
}

void KeyedOwner::answer(Shard& shard, const std::string& key, const ResultRow& row) {
  const auto held = shard.calls.extract(key);
  for (const auto& [asker, digest] : held.mapped().askers) {
    const bool is_same = row.digest.empty() || row.digest == digest;
    parts_.mesh.send(asker.first, KeyedNews{.number = asker.second,
                                            .ending = is_same ? row.ending : conflict_of(key)});
  }
}

void KeyedOwner::on_lost(LinkId link) {
  for (const ShardRef& shard : shards_ | std::views::values) {
    for (OpenCall& call : shard->calls | std::views::values)
      std::erase_if(call.askers, [link](const auto& asker) { return asker.first.first == link; });
  }
}

}  // namespace cluster::functions
