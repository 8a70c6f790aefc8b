#include "adapters/import/kubernetes/kubernetes_objects.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "adapters/import/formats.hpp"
#include "adapters/import/kubernetes/helm_hooks.hpp"
#include "adapters/import/kubernetes/kubernetes_storage.hpp"
#include "adapters/import/kubernetes/kustomization_files.hpp"
#include "base/text/base64.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"

namespace cluster::importing::kubernetes {
namespace {

// Returns the value at a path such as "spec/template", or null.
const Json& value_at(const Json& object, std::string_view path) {
  const Json* value = &object;
  for (const auto step : split(path, "/", EmptyFields::drop)) value = &field_in(*value, step);
  return *value;
}

// Where a workload describes its pods; null: the kind runs none.
const char* place_of_pods(const std::string& kind) {
  if (kind == "Pod") return "";
  if (kind == "CronJob") return "spec/jobTemplate/spec/template";
  for (const char* one :
       {"Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController", "Job"}) {
    if (kind == one) return "spec/template";
  }
  return nullptr;
}

std::string label_key(const std::string& space, const Texts::value_type& label) {
  return space + '\n' + label.first + '\n' + label.second;
}

}  // namespace

bool Objects::runs_pods(const std::string& kind) { return place_of_pods(kind) != nullptr; }

Objects::Objects(const std::vector<Source*>& sources) {
  for (Source* source : sources) add(source->document->value, "", *source);
  for (const Object& object : all_) {
    add_values(object);
    add_workload(object);
  }
  name_jobs();
}

void Objects::add(const Json& value, const std::string& place, Source& source) {
  Findings& findings = source.findings;
  if (!value.is_object()) return findings.push_back({place, "is no object of Kubernetes"});
  const Json kind = value.value("kind", Json());
  const std::string name = kind.is_string() ? kind.get<std::string>() : "";
  if (name.ends_with("List") && value.contains("items")) {
    FieldReader<list_fields> in(value, place, findings);
    in.text("apiVersion");
    in.text("kind");
    return in.each("items",
                   [&](const Json& item, const std::string& at) { add(item, at, source); });
  }
  Object object{
      .value = &value, .place = place, .source = &source, .findings = &findings, .kind = name};
  if (name.empty() && (has_kustomization_name(source.file) || value.contains("secretGenerator") ||
                       value.contains("configMapGenerator")))
    object.kind = "Kustomization";
  if (value.contains("metadata")) {
    FieldReader<metadata_fields> in(value["metadata"], pointer(place, "metadata"), findings);
    object.name = in.text("name", in.text("generateName"));
    object.space = in.text("namespace");
    if (is_helm_hook(value)) in.ObjectReader::take("annotations");
    in.take("labels");  // Services select pods by the labels of their template.
    while (object.name.ends_with('-')) object.name.pop_back();
  }
  if (object.space.empty()) object.space = "default";
  if (runs_pods(object.kind)) pod_spaces_.insert(object.space);
  if (read_helm_hook(object)) all_.push_back(std::move(object));
}

void Objects::add_values(const Object& object) {
  const std::string name = object.space + "/" + object.name;
  if (object.kind == "ConfigMap") {
    FieldReader<config_map_fields> in(*object.value, object.place, *object.findings);
    for (const char* field : {"apiVersion", "kind", "metadata"}) in.ObjectReader::take(field);
    Texts& values = configs_[name];
    values = in.map("data");
    for (const auto& [key, value] : in.map("binaryData")) {
      values[key] = from_base64(value).value_or("");
    }
  } else if (object.kind == "Secret") {
    FieldReader<secret_fields> in(*object.value, object.place, *object.findings);
    for (const char* field : {"apiVersion", "kind", "metadata"}) in.ObjectReader::take(field);
    accept_default(in, "type", "Opaque");
    Texts& values = secrets_[name];
    for (auto& [key, text] : in.map("data")) {
      std::erase_if(text, [](char c) { return c == '\n' || c == '\r'; });
      const auto value = from_base64(text);
      if (!value)
        in.fatal("data", "has " + key + ", which is not in base64; write it under stringData");
      values[key] = value.value_or("");
    }
    for (const auto& [key, value] : in.map("stringData")) values[key] = value;
  } else if (object.kind == "Kustomization") {
    add_generated_values(object);
  } else if (object.kind == "Service") {
    add_service(object);
  } else if (object.kind == "StorageClass") {
    storage_classes_[object.name] = read_storage_class(object);
  } else if (object.kind == "PersistentVolumeClaim") {
    claims_[name] = object.value;
  } else if (object.kind == "PersistentVolume") {
    static_classes_.insert(text_in(field_in(*object.value, "spec"), "storageClassName"));
  }
}

void Objects::add_generated_values(const Object& object) {
  FieldReader<kustomization_fields> in(*object.value, object.place, *object.findings);
  for (const char* field : {"apiVersion", "kind", "metadata"}) in.ObjectReader::take(field);
  object.source->project = in.text("namespace");
  for (const char* field : {"resources", "bases"}) {
    if (!in.ObjectReader::texts(field).empty() && !has_kustomization_name(object.source->file))
      in.refuse(field, "selects files only in a file with the name kustomization.yaml");
  }
  const auto into = [&](std::map<std::string, Texts>& all) {
    return [&](const Json& item, const std::string& at) {
      FieldReader<generator_fields> one(item, at, *object.findings);
      Texts& values = all[one.text("namespace", object.space) + "/" + one.text("name")];
      for (const std::string& literal : one.texts("literals")) {
        const std::size_t equals = literal.find('=');
        if (equals == std::string::npos)
          return one.fatal("literals", "has an entry that is not NAME=VALUE");
        const std::string value = literal.substr(equals + 1);
        const bool is_quoted = value.size() > 1 && value.front() == value.back() &&
                               (value.front() == '"' || value.front() == '\'');
        values[literal.substr(0, equals)] = is_quoted ? value.substr(1, value.size() - 2) : value;
      }
    };
  };
  in.each("secretGenerator", into(secrets_));
  in.each("configMapGenerator", into(configs_));
}

void Objects::add_service(const Object& object) {
  constexpr std::size_t links_max = 500;  // Each pod gets all of them.
  service_spaces_[object.name].insert(object.space);
  const Json& spec = field_in(*object.value, "spec");
  if (!spec.is_object() || object.name.empty()) return;
  Findings reported_later;
  ObjectReader in(spec, "", reported_later);
  if (in.text("clusterIP") == "None") return;
  Texts& links = links_[object.space];
  const std::string prefix = upper_case(variable_name(object.name)) + "_SERVICE_";
  if (links.size() >= links_max) {
    return object.findings->push_back(
        {object.place, "has no " + prefix + "HOST, because the namespace has too many Services",
         false});
  }
  in.each("ports", [&](const Json& item, const std::string& at) {
    ObjectReader port(item, at, reported_later);
    links.emplace(prefix + "HOST", object.name);
    links.emplace(prefix + "PORT", port.text("port"));
    const std::string name = upper_case(variable_name(port.text("name")));
    if (!name.empty()) links.emplace(prefix + "PORT_" + name, port.text("port"));
  });
}

std::size_t Objects::namespaces_with_service(const std::string& name) const {
  const auto found = service_spaces_.find(name);
  return found == service_spaces_.end() ? 0 : found->second.size();
}

Texts Objects::service_links(const std::string& space) const {
  const auto found = links_.find(space);
  return found == links_.end() ? Texts() : found->second;
}

void Objects::add_workload(const Object& object) {
  const char* place = place_of_pods(object.kind);
  if (place == nullptr) return;
  Workload workload{.object = &object};
  const Json& metadata = field_in(value_at(*object.value, place), "metadata");
  Findings reported_later;
  workload.labels = ObjectReader(metadata, "", reported_later).map("labels");
  for (const auto& label : workload.labels) {
    by_label_[label_key(object.space, label)].push_back(workloads_.size());
  }
  workloads_.push_back(std::move(workload));
}

void Objects::name_jobs() {
  has_namespaces_ = pod_spaces_.size() > 1;
  for (Workload& one : workloads_) {
    const Object& object = *one.object;
    if (!has_namespaces_ && object.space != "default") object.source->project = object.space;
    one.job_name = named_job(
        has_namespaces_ && !object.name.empty() ? object.space + "-" + object.name : object.name,
        object.place + "/metadata/name", *object.findings);
  }
}

const Texts* Objects::config(const std::string& space, const std::string& name) const {
  const auto found = configs_.find(space + "/" + name);
  return found == configs_.end() ? nullptr : &found->second;
}

const Texts* Objects::secret(const std::string& space, const std::string& name) const {
  const auto found = secrets_.find(space + "/" + name);
  return found == secrets_.end() ? nullptr : &found->second;
}

std::string Objects::secret_name(const std::string& space, const std::string& name,
                                 const std::string& key) const {
  return (has_namespaces_ ? space + "/" : "") + name + "/" + key;
}

bool Objects::is_shared_claim(const std::string& space, const std::string& name) const {
  const auto found = claims_.find(space + "/" + name);
  if (found == claims_.end()) return false;
  const Json& modes = value_at(*found->second, "spec/accessModes");
  return modes.is_array() && std::ranges::find(modes, "ReadWriteMany") != modes.end();
}

bool Objects::is_existing_claim(const std::string& space, const std::string& name) const {
  const auto found = claims_.find(space + "/" + name);
  if (found == claims_.end()) return true;
  const Json& spec = field_in(*found->second, "spec");
  return !field_in(spec, "selector").empty() || !text_in(spec, "volumeName").empty() ||
         static_classes_.contains(text_in(spec, "storageClassName"));
}

const ExternalVolume* Objects::storage_class(const std::string& name) const {
  const auto found = storage_classes_.find(name);
  return found == storage_classes_.end() ? nullptr : &found->second;
}

std::vector<std::size_t> Objects::select(const std::string& space, const Texts& selector) const {
  std::vector<std::size_t> selected;
  if (selector.empty()) return selected;
  const auto candidates = by_label_.find(label_key(space, *selector.begin()));
  if (candidates == by_label_.end()) return selected;
  for (const std::size_t index : candidates->second) {
    const Texts& labels = workloads_[index].labels;
    const bool has_all = std::ranges::all_of(selector, [&](const auto& label) {
      const auto own = labels.find(label.first);
      return own != labels.end() && own->second == label.second;
    });
    if (has_all) selected.push_back(index);
  }
  return selected;
}

std::optional<Texts> read_selector(const Json& value, const std::string& place,
                                   Findings& findings) {
  const bool is_plain =
      value.is_object() && !value.contains("matchLabels") && !value.contains("matchExpressions");
  if (is_plain) {
    const Json holder = {{"selector", value}};
    return ObjectReader(holder, place.substr(0, place.rfind('/')), findings).map("selector");
  }
  FieldReader<label_selector_fields> in(value, place, findings);
  Texts labels = in.map("matchLabels");
  bool is_exact = true;
  in.each("matchExpressions", [&](const Json& item, const std::string& at) {
    FieldReader<selector_expression_fields> one(item, at, findings);
    const std::vector<std::string> values = one.texts("values");
    const std::string key = one.text("key");
    is_exact = one.text("operator") == "In" && values.size() == 1 && is_exact;
    if (is_exact) labels[key] = values.front();
  });
  if (!is_exact) return std::nullopt;
  return labels;
}

}  // namespace cluster::importing::kubernetes
