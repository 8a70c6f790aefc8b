// `cluster kv compact|namespace|namespaces|leases`: what operators do with the keys as a whole.
#include <cstdio>
#include <memory>
#include <optional>
#include <utility>

#include "cli.hpp"
#include "json.hpp"
#include "key_session.hpp"
#include "key_text.hpp"
#include "listing.hpp"
#include "show.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct CompactKeysOptions {
  KeyOptions keys;
  std::uint64_t revision = 0;
};

struct KeySpaceOptions {
  KeyOptions keys;
  std::string name;
  std::uint64_t keys_max = 0;
  std::uint64_t bytes_max = 0;
  bool remove = false;
};

struct KeyListOptions : KeyOptions {
  std::optional<std::string> shown;  // `show` prints only the object with this name.
};

struct RevokeLeaseOptions {
  KeyOptions keys;
  std::string lease;
};

int cmd_kv_compact(const CompactKeysOptions& options) {
  auto session = KeySession::open(options.keys);
  if (!session) return fail(session.error());
  auto done = (*session)->wait((*session)->keys().compact(Revision(options.revision)));
  if (!done) return fail(done.error());
  if (options.keys.json) print_json({{"compacted", options.revision}});
  return 0;
}

int cmd_kv_namespace(const KeySpaceOptions& options) {
  auto session = KeySession::open(options.keys);
  if (!session) return fail(session.error());
  Registry& keys = (*session)->keys();
  auto done = (*session)->wait(
      options.remove ? keys.remove_namespace(options.name)
                     : keys.set_namespace(options.name,
                                          {.keys = options.keys_max, .bytes = options.bytes_max}));
  if (!done) return fail(done.error());
  if (!options.keys.json) return 0;
  Json json = Json::object();
  set_bytes(json, options.remove ? "removed" : "name", options.name);
  if (!options.remove) {
    json["keys_max"] = options.keys_max;
    json["bytes_max"] = options.bytes_max;
  }
  print_json(json);
  return 0;
}

int cmd_kv_revoke(const RevokeLeaseOptions& options) {
  const auto id = parse_cluster_uid(options.lease);  // Both have the same form.
  if (!id) {
    return fail({Errc::invalid_argument,
                 "'" + options.lease + "' is no lease id; `cluster kv leases` lists them"});
  }
  auto session = KeySession::open(options.keys);
  if (!session) return fail(session.error());
  const LeaseId lease(id->value());
  auto done = (*session)->wait((*session)->keys().revoke_lease(lease));
  if (!done) return fail(done.error());
  if (options.keys.json) print_json({{"removed", lease_text(lease)}});
  return 0;
}

int cmd_kv_namespaces(const KeyListOptions& options) {
  auto session = KeySession::open(options);
  if (!session) return fail(session.error());
  auto found = (*session)->wait((*session)->keys().list_namespaces());
  if (!found) return fail(found.error());
  if (options.json || options.shown) {
    Json list = Json::array();
    for (const NamespaceInfo& one : *found) {
      Json row = Json::object();
      set_bytes(row, "name", one.name);
      row["keys"] = one.used.keys;
      row["bytes"] = one.used.bytes;
      row["keys_max"] = one.quota.keys;
      row["bytes_max"] = one.quota.bytes;
      list.push_back(std::move(row));
    }
    if (options.shown)
      return show_object({"namespace", {"name"}}, dump_json(list), *options.shown, options.json);
    print_json(list);
    return 0;
  }
  auto number = [](std::uint64_t value) { return Cell::number(static_cast<std::int64_t>(value)); };
  auto limit = [&](std::uint64_t most) { return most == 0 ? Cell::none() : number(most); };
  Listing listing({{"name", "NAMESPACE"},
                   {"keys", "KEYS"},
                   {"keys_max", "MOST KEYS"},
                   {"bytes", "BYTES"},
                   {"bytes_max", "MOST BYTES"}});
  for (const NamespaceInfo& one : *found) {
    listing.add({word_of(one.name), number(one.used.keys), limit(one.quota.keys),
                 number(one.used.bytes), limit(one.quota.bytes)});
  }
  print(listing, false);
  return 0;
}

int cmd_kv_leases(const KeyListOptions& options) {
  auto session = KeySession::open(options);
  if (!session) return fail(session.error());
  auto found = (*session)->wait((*session)->keys().list_leases());
  if (!found) return fail(found.error());
  Listing listing({{"lease", "LEASE"}, {"ttl_seconds", "TTL"}, {"keys", "KEYS"}});
  for (const LeaseInfo& one : *found) {
    const double seconds = std::chrono::duration<double>(one.ttl).count();
    listing.add({lease_text(one.id), Cell::real(seconds, to_text(one.ttl)),
                 Cell::number(static_cast<std::int64_t>(one.keys))});
  }
  if (options.shown)
    return show_object({"lease", {"lease"}}, listing.json(), *options.shown, options.json);
  print(listing, options.json);
  return 0;
}

void add_compact(CliCommand kv) {
  const auto options = std::make_shared<CompactKeysOptions>();
  const CliCommand command = kv.add("compact", "Delete the history of keys before a revision",
                                    [options] { return cmd_kv_compact(*options); });
  command.number("revision", options->revision, "The oldest revision to keep", 1).required();
  command.json(options->keys.json);
  add_client(command, options->keys.client);
  command.footer(
      "Examples:\n  cluster kv compact 1041\n\n"
      "Masters also do this by themselves: they keep 100,000 revisions and 256 MiB of changes.");
}

void add_namespace(CliCommand kv) {
  const auto options = std::make_shared<KeySpaceOptions>();
  const CliCommand command =
      kv.add("namespace", "Create a namespace, change its quota or remove it",
             [options] { return cmd_kv_namespace(*options); });
  command.option("name", options->name, "The namespace; \"\" is the one that always exists")
      .required();
  const CliOption remove =
      command.flag("--remove", options->remove, "Remove it; fails while it holds keys");
  command.number("--keys", options->keys_max, "The maximum number of keys; 0: no limit")
      .excludes(remove);
  command
      .size("--bytes", options->bytes_max,
            "The maximum size of keys and values (64MiB, 1GiB); 0: no limit")
      .excludes(remove);
  command.json(options->keys.json);
  add_client(command, options->keys.client);
  command.footer(
      "Examples:\n"
      "  cluster kv namespace build --keys 10000 --bytes 64MiB\n"
      "  cluster kv put --namespace build done/1041 yes\n"
      "  cluster kv namespace build --remove\n\n"
      "Each call sets both limits: one that is not given is removed.");
}

CliCommand add_key_list(CliCommand kv, const char* name, const char* help, const char* footer,
                        int (*run)(const KeyListOptions&)) {
  const auto options = std::make_shared<KeyListOptions>();
  const auto describe = [&options](CliCommand command) {
    command.json(options->json);
    add_client(command, options->client);
  };
  const CliCommand kind = kv.add_kind(
      name, help, [options, run] { return run(*options); }, describe);
  kind.footer(footer);
  const auto shown = std::make_shared<std::string>();
  const CliCommand show = kind.add("show", "Show one of them", [options, shown, run] {
    options->shown = *shown;
    return run(*options);
  });
  show.option("name", *shown, "Its name or id, from the list").required();
  describe(show);
  return kind;
}

void add_remove_namespace(CliCommand namespaces) {
  const auto options = std::make_shared<KeySpaceOptions>();
  options->remove = true;
  const CliCommand command = namespaces.add("remove", "Remove a namespace that holds no keys",
                                            [options] { return cmd_kv_namespace(*options); });
  command.option("name", options->name, "The namespace").required();
  command.json(options->keys.json);
  add_client(command, options->keys.client);
}

void add_remove_lease(CliCommand leases) {
  const auto options = std::make_shared<RevokeLeaseOptions>();
  const CliCommand command = leases.add("remove", "Revoke a lease, which deletes its keys",
                                        [options] { return cmd_kv_revoke(*options); });
  command.option("lease", options->lease, "Its id, from the list").required();
  command.json(options->keys.json);
  add_client(command, options->keys.client);
  command.footer(
      "Examples:\n  cluster kv leases remove 00000000000004d2\n\n"
      "If the lease holds a lock, another process may get it before the holder notices.");
}

}  // namespace

void add_kv_maintenance(CliCommand kv) {
  add_compact(kv);
  add_namespace(kv);
  const CliCommand namespaces = add_key_list(
      kv, "namespaces", "List namespaces with their contents and quotas",
      "Examples:\n  cluster kv namespaces\n\nThe namespace that always exists is \"\".",
      cmd_kv_namespaces);
  add_remove_namespace(namespaces);
  const CliCommand leases =
      add_key_list(kv, "leases", "List leases, their time to live and their number of keys",
                   "Examples:\n"
                   "  cluster kv leases\n"
                   "  cluster kv range --json service/        # which keys have which lease\n\n"
                   "Sessions, locks and candidates are leases too.",
                   cmd_kv_leases);
  add_remove_lease(leases);
}

}  // namespace cluster::app
