// Task definitions belong to an account, not to a cluster. An account is the project that stores
// them, so teams can use the same families and do not see each other's variables.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "adapters/ecs/launch.hpp"
#include "adapters/ecs/operations.hpp"
#include "base/bytes/sha256.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::ecs {
namespace {

struct Account {
  std::string project{default_project};
  std::string role{};  // If it is set, the first registration creates the project with this role.
};

std::string account_number(const std::string& project) {
  if (project == default_project) return shared_account;
  return fmt::format(
      "{:012}", std::stoull(sha256_hex(project).substr(0, 15), nullptr, 16) % 1'000'000'000'000);
}

// Returns the shared account if the caller may use it, and else that of the oldest suitable grant.
Result<Account> account_of_caller(const Call& call) {
  for (const Right right : {Right::run, Right::view}) {
    const auto everywhere = call.client.access_api().check(std::string(to_string(right))).get();
    if (!everywhere) return everywhere.error();
    if (everywhere->is_allowed) return Account();
    auto grants = call.client.access_api().list_grants().get();
    if (!grants) return grants.error();
    std::ranges::stable_sort(*grants, {}, &GrantRecord::set_at);
    for (const GrantRecord& grant : *grants) {
      if (std::ranges::none_of(
              grant.rights, [&](const std::string& name) { return rights_named(name).has(right); }))
        continue;
      if (grant.job.ends_with("~*"))
        return Account{.project = std::string(project_of_name(grant.job))};
      const std::string role = grant.role.ends_with('*')
                                   ? grant.role.substr(0, grant.role.size() - 1) + "ecs"
                                   : grant.role;
      if (grant.job.empty() && !role.empty())
        return Account{.project = label_of("ecs-" + role), .role = role};
    }
  }
  return Error{Errc::permission,
               "task definitions need a grant for the cluster, a role or a project, and keys from "
               "`cluster tokens make --aws`"};
}

Error unknown_definition() { return {Errc::not_found, "Unable to describe task definition."}; }

// Opens the account in an ARN, or the caller's for any other name.
Result<std::shared_ptr<hosting::Records>> open_account(const Call& call, const std::string& name) {
  const std::vector<std::string> arn = split<std::string>(name, ":", EmptyFields::drop);
  if (arn.size() < 6) {
    const auto account = account_of_caller(call);
    if (!account) return account.error();
    return call.exchange.records_of(account->project);
  }
  const auto projects = call.client.project_api().list().get();
  if (!projects) return projects.error();
  for (const ProjectInfo& project : *projects) {
    if (account_number(project.name) == arn[4]) return call.exchange.records_of(project.name);
  }
  return unknown_definition();
}

std::string definition_key(const std::string& family, std::uint64_t revision) {
  return fmt::format("definition/{} {:010}", family, revision);
}

// Returns the caller's definitions whose keys continue with `prefix`, by key.
Result<std::map<std::string, Json>> own_definitions(const Call& call, const std::string& prefix) {
  std::map<std::string, Json> all;
  const auto records = open_account(call, "");
  if (!records && records.error().code == Errc::not_found) return all;
  if (!records) return records.error();
  const auto found = (*records)->list("definition/" + prefix);
  if (!found) return found.error();
  for (const hosting::Record& record : found->records)
    all[record.key] = pick(field_in(parse_object(record.value), "taskDefinition"),
                           "family status taskDefinitionArn");
  return all;
}

Result<StoredDefinition> find_revision(const Call& call, const std::string& name) {
  if (last_part(name).find(':') == name.npos)
    return invalid("name a revision, as in " + name + ":1");
  return find_definition(call, name);
}

Result<Json> delete_definition(const Call& call, const std::string& name) {
  const auto found = find_revision(call, name);
  if (!found) return found.error();
  Json definition = found->definition();
  if (text_in(definition, "status") != "INACTIVE")
    return invalid("deregister the task definition first");
  if (auto removed = found->records->remove(found->record.key); !removed) return removed.error();
  definition["status"] = "DELETE_IN_PROGRESS";
  return definition;
}

}  // namespace

Result<StoredDefinition> find_definition(const Call& call, const std::string& name) {
  const std::vector<std::string> parts =
      split<std::string>(last_part(name), ":", EmptyFields::drop);
  if (parts.empty() || parts.size() > 2 || !is_ecs_name(parts.front()))
    return invalid("taskDefinition is FAMILY, FAMILY:REVISION or an ARN");
  const auto records = open_account(call, name);
  if (!records)
    return records.error().code == Errc::not_found ? unknown_definition() : records.error();
  std::string prefix = "definition/" + parts.front() + " ";
  if (parts.size() == 2) {
    const auto revision = parse_whole_number(parts.back(), 1, INT32_MAX);
    if (!revision) return invalid("the revision " + revision.error().context);
    prefix = definition_key(parts.front(), *revision);
  }
  const auto found = (*records)->list(prefix);
  if (!found) return found.error();
  for (auto record = found->records.rbegin(); record != found->records.rend(); ++record) {
    StoredDefinition one{*records, {record->key, parse_object(record->value), record->revision}};
    if (parts.size() == 2 || text_in(one.definition(), "status") == "ACTIVE") return one;
  }
  return unknown_definition();
}

Result<Json> register_task_definition(const Call& call) {
  auto definition = registered_definition(call.request);
  if (!definition) return fault("ClientException", definition.error().context);
  const Json tags = json_of(read_tags(call.in));
  if (auto valid = check_findings(call.in.findings()); !valid) return valid.error();
  const auto account = account_of_caller(call);
  if (!account) return account.error();
  auto records = call.exchange.records_of(account->project);
  if (!records && !account->role.empty()) {
    const auto created = call.client.project_api()
                             .create(account->project,
                                     {.role = account->role, .notes = {{definitions_note, "true"}}})
                             .get();
    if (!created && created.error().code != Errc::already_exists) return created.error();
    records = call.exchange.records_of(account->project);
  }
  if (!records) return records.error();
  const std::string family = text_in(*definition, "family");
  // The counter outlasts deleted revisions, so an ARN never gets a second meaning.
  const auto counter = load(**records, "family/" + family);
  if (!counter) return counter.error();
  const bool is_retry = text_in(counter->value, "invocation") == call.invocation;
  const std::uint64_t revision =
      counter->value.value("revision", std::uint64_t{0}) + (is_retry ? 0 : 1);
  definition->update(
      {{"taskDefinitionArn", fmt::format("arn:aws:ecs:{}:{}:task-definition/{}:{}", call.region,
                                         account_number(account->project), family, revision)},
       {"revision", revision},
       {"status", "ACTIVE"},
       {"registeredAt", seconds_of(call.now)}});
  Json response = {{"taskDefinition", *definition}, {"tags", tags}};
  if (is_retry) return response;
  const Json next = {{"revision", revision}, {"invocation", call.invocation}};
  const auto written =
      (*records)->write({{counter->key, printed(next), counter->revision},
                         {definition_key(family, revision), printed(response), 0}});
  if (!written) return written.error();
  return response;
}

Result<Json> deregister_task_definition(const Call& call) {
  auto found = find_revision(call, call.in.text("taskDefinition"));
  if (!found) return found.error();
  if (auto valid = call.validate(); !valid) return valid.error();
  Json& definition = found->record.value["taskDefinition"];
  definition["status"] = "INACTIVE";
  definition.emplace("deregisteredAt", seconds_of(call.now));
  if (auto saved = save(*found->records, found->record, call.now); !saved) return saved.error();
  return pick(found->record.value, "taskDefinition");
}

Result<Json> delete_task_definitions(const Call& call) {
  const std::vector<std::string> names = call.names("taskDefinitions", 10);
  if (auto valid = call.validate(); !valid) return valid.error();
  Json response = {{"taskDefinitions", Json::array()}, {"failures", Json::array()}};
  for (const std::string& name : names) {
    auto deleted = delete_definition(call, name);
    if (deleted) {
      response["taskDefinitions"].push_back(*deleted);
    } else if (deleted.error().code == Errc::not_found ||
               deleted.error().code == Errc::invalid_argument) {
      response["failures"].push_back(failure(name, deleted.error().context));
    } else {
      return deleted;
    }
  }
  return response;
}

Result<Json> describe_task_definition(const Call& call) {
  auto found = find_definition(call, call.in.text("taskDefinition"));
  if (!found) return found.error();
  if (!call.includes_tags()) found->record.value["tags"] = Json::array();
  if (auto valid = call.validate(); !valid) return valid.error();
  return pick(found->record.value, "taskDefinition tags");
}

Result<Json> list_task_definitions(const Call& call) {
  const std::string family = call.in.text("familyPrefix");  // ECS takes it as the whole name.
  const std::string status =
      read_choice(call.in, "status", "ACTIVE INACTIVE DELETE_IN_PROGRESS", "ACTIVE");
  auto all = own_definitions(call, family.empty() ? "" : family + " ");
  if (!all) return all.error();
  std::erase_if(*all, [&](const auto& one) { return text_in(one.second, "status") != status; });
  for (auto& [key, definition] : *all) definition = text_in(definition, "taskDefinitionArn");
  return page(call.in, "taskDefinitionArns", *all,
              {.is_descending = read_choice(call.in, "sort", "ASC DESC") == "DESC"});
}

Result<Json> list_task_definition_families(const Call& call) {
  const std::string status = read_choice(call.in, "status", "ACTIVE INACTIVE ALL", "ALL");
  const auto all = own_definitions(call, call.in.text("familyPrefix"));
  if (!all) return all.error();
  std::map<std::string, Json> families;
  for (const auto& [key, definition] : *all) {
    Json& state = families[text_in(definition, "family")];
    if (state != "ACTIVE") state = text_in(definition, "status");
  }
  std::erase_if(families, [&](const auto& one) { return status != "ALL" && one.second != status; });
  for (auto& [family, item] : families) item = family;
  return page(call.in, "families", families);
}

}  // namespace cluster::ecs
