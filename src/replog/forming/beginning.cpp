#include "replog/forming/beginning.hpp"

#include <utility>

#include "base/random.hpp"
#include "base/text/hex.hpp"
#include "cluster/members.hpp"
#include "cluster/text.hpp"
#include "replog/forming/note_file.hpp"
#include "replog/storage/directory.hpp"
#include "replog/storage/founding_note.hpp"

namespace cluster::forming {
namespace {

constexpr std::size_t secret_size_min = 16;

Error wrong(std::string what) { return Error{Errc::invalid_argument, std::move(what)}; }

bool is_wildcard(const std::string& host) { return host.empty() || is_wildcard_host(host); }

ClusterUid cluster_of(const Note& note) {
  if (note.token.empty()) return note.plan.cluster;
  auto token = parse_join_token(note.token);
  return token ? token->cluster : ClusterUid{};
}

Result<void> check_expected(const Formation::Expect& expect) {
  if (expect.founders < 2 || expect.founders > founders_max) {
    return wrong("Formation::expect is for 2 to " + std::to_string(founders_max) +
                 " founders, not " + std::to_string(expect.founders) +
                 "; one alone forms by Formation::single");
  }
  if (expect.secret.size() >= secret_size_min) return {};
  return wrong("the secret has " + std::to_string(expect.secret.size()) + " bytes; it needs " +
               std::to_string(secret_size_min) +
               " at least, drawn at random: `head -c 32 /dev/urandom | base64`");
}

// Stores the secret, so that the directory needs no formation at the next start.
Result<void> keep_secret(Beginning& begun, const Formation& formation) {
  auto* expect = std::get_if<Formation::Expect>(&formation.way);
  bool is_kept = expect == nullptr || expect->secret == begun.note.secret;
  if (is_kept || !begun.note_problem.empty()) return {};
  begun.note.secret = expect->secret;
  return write_note(begun.options.directory, begun.note);
}

// Continues in a directory that belongs to a member, or is about to.
Result<Beginning> go_on(Beginning begun, const replog::Identity& identity,
                        const Formation& formation) {
  if (auto* join = std::get_if<Formation::Join>(&formation.way)) {
    auto token = parse_join_token(join->token);
    if (token && token->cluster != identity.cluster) {
      return Error{Errc::wrong_cluster, begun.options.directory + " belongs to cluster " +
                                            hex_of(identity.cluster.value()) +
                                            ", and the token to " + hex_of(token->cluster.value()) +
                                            "; use another, empty directory, or no token"};
    }
  }
  if (auto kept = keep_secret(begun, formation); !kept) return std::move(kept).error();
  if (cluster_of(begun.note) == identity.cluster) {
    begun.options = complete(std::move(begun.options), begun.note);
  }
  return begun;
}

Result<Beginning> write(Beginning begun, Note note) {
  if (auto written = write_note(begun.options.directory, note); !written) {
    return std::move(written).error();
  }
  begun.options = complete(std::move(begun.options), note);
  return begun;
}

Result<Beginning> begin_single(Beginning begun) {
  if (is_wildcard(begun.endpoint.host) || begun.endpoint.port == 0) {
    return wrong(
        "others must know where to reach this member: give LogOptions::listen or "
        "FormingOptions::advertise an address of this machine, with its port");
  }
  const replog::FoundingNote earlier{
      begun.options.directory, begun.options.founding_note_directory, {}, {}};
  if (auto is_first = earlier.check_absent(); !is_first) return std::move(is_first).error();
  Plan plan{.round = 1,
            .cluster = ClusterUid(system_random() | 1),
            .members = {{.id = NodeId(1), .endpoint = begun.endpoint}}};
  return write(std::move(begun),
               Note{.round = 1, .plan = std::move(plan), .self = NodeId(1), .is_settled = true});
}

Result<Beginning> begin_joining(Beginning begun, const std::string& text) {
  auto token = parse_join_token(text);
  if (!token) return std::move(token).error();
  if (begun.options.listen.host.empty()) {
    return wrong("a newcomer needs LogOptions::listen: the address that its token was made for");
  }
  return write(std::move(begun), Note{.round = 0, .plan = {}, .self = {}, .token = text});
}

Result<Beginning> begin_expecting(Beginning begun, Formation::Expect expect) {
  if (auto checked = check_expected(expect); !checked) return std::move(checked).error();
  for (const Peer& member : begun.note.plan.members) {
    bool is_unsaid = member.id == begun.note.self && begun.endpoint.host.empty();
    if (is_unsaid) begun.endpoint = member.endpoint;
  }
  if (begun.options.listen.host.empty()) begun.options.listen = begun.endpoint;
  if (begun.options.listen.host.empty() || begun.endpoint.port == 0) {
    return wrong("LogOptions::listen needs a host and a port: where the others reach this one");
  }
  if (is_wildcard(begun.endpoint.host)) begun.endpoint.host.clear();
  begun.expect = std::move(expect);
  return begun;
}

}  // namespace

LogOptions complete(LogOptions options, const Note& note) {
  const bool joins = !note.token.empty();
  options.join = note.token;
  options.cluster = joins ? ClusterUid{} : note.plan.cluster;
  options.self = joins ? NodeId{} : note.self;
  options.members = note.plan.members;
  return options;
}

Result<Beginning> begin(LogOptions options, const Formation& formation, const Endpoint& advertise) {
  const std::string directory = options.directory;
  Beginning begun{.options = std::move(options), .endpoint = advertise, .note = {}};
  if (advertise.host.empty()) begun.endpoint = begun.options.listen;
  auto known = replog::read_directory(directory);
  auto note = read_note(directory);
  if (note) {
    begun.note = *std::move(note);
  } else if (known && note.error().code == Errc::corrupt) {
    // Once the log has formed, it knows more than the note.
    begun.note_problem = note.error().context;
  } else {
    return std::move(note).error();
  }

  if (known) return go_on(std::move(begun), known->identity, formation);
  if (known.error().code != Errc::not_found) return std::move(known).error();
  if (begun.note.is_done()) {
    begun.options = complete(std::move(begun.options), begun.note);
    return begun;
  }
  if (auto* join = std::get_if<Formation::Join>(&formation.way)) {
    return begin_joining(std::move(begun), join->token);
  }
  if (std::holds_alternative<Formation::Single>(formation.way)) {
    return begin_single(std::move(begun));
  }
  if (auto* expect = std::get_if<Formation::Expect>(&formation.way)) {
    return begin_expecting(std::move(begun), *expect);
  }
  // The options name everything, so no formation is needed.
  if (!begun.options.members.empty() || !begun.options.join.empty()) return begun;
  // The node is already on a plan as a founder, and the plan names the others.
  if (begun.note.plan && !begun.note.secret.empty()) {
    Formation::Expect expect{
        .founders = begun.note.plan.members.size(), .discovery = {}, .secret = begun.note.secret};
    return begin_expecting(std::move(begun), std::move(expect));
  }
  return wrong(
      directory +
      " is no member's directory yet, and nothing says how it is to become one: give "
      "Formation::single() for a cluster of this one alone, Formation::expect(n, discovery, "
      "secret) to found one with others or to join theirs, or Formation::join(token); from another "
      "language `founders` = 1, `founders` with `discovery` and `secret`, or `join`");
}

}  // namespace cluster::forming
