// The environment and the command of a container.
#include <algorithm>
#include <cmath>
#include <functional>
#include <utility>

#include "adapters/import/formats.hpp"
#include "adapters/import/kubernetes/kubernetes_pod.hpp"
#include "base/task/container_selection.hpp"
#include "base/task/secret_placeholder.hpp"

namespace cluster::importing::kubernetes {
namespace {

// Replaces $(NAME) as Kubernetes does: $$ stands for $, and unknown names stay as they are.
// `value_of(name)` returns the text for a reference, or none.
std::string replaced_references(
    std::string_view text,
    const std::function<std::optional<std::string>(const std::string&)>& value_of) {
  std::string out;
  while (!text.empty()) {
    const std::size_t dollar = std::min(text.find('$'), text.size());
    out += text.substr(0, dollar);
    text.remove_prefix(dollar);
    if (text.size() < 2) return out += text;
    const std::size_t end = text.find(')');
    if (text[1] == '$') {
      out += '$';
      text.remove_prefix(2);
    } else if (text[1] == '(' && end != text.npos) {
      const std::string name(text.substr(2, end - 2));
      const auto value = value_of(name);
      out += value ? *value : "$(" + name + ")";
      text.remove_prefix(end + 1);
    } else {
      out += text.substr(0, 2);
      text.remove_prefix(2);
    }
  }
  return out;
}

// `is_script`: a shell reads the text, so that it can use the variable itself.
std::string expanded(std::string_view text, const Variables& variables, bool is_script,
                     PodContext& pod) {
  return replaced_references(text, [&](const std::string& name) -> std::optional<std::string> {
    const auto known = variables.values.find(name);
    if (known != variables.values.end()) return known->second;
    if (variables.links.contains(name)) return variables.links.at(name);
    if (!variables.secrets.contains(name)) return std::nullopt;
    if (is_script) return "${" + name + "}";
    const std::string& secret = variables.secrets.at(name);
    std::string placeholder = std::string(secret_placeholder_begin) + secret + ")";
    add_for_container(pod.stage.settings.secrets, {.name = secret, .variable = placeholder},
                      pod.container);
    return placeholder;
  });
}

class VariableReader {
 public:
  VariableReader(const Amounts& amounts, PodContext& pod) : amounts_(amounts), pod_(pod) {}

  Variables read(FieldReader<container_fields>& in) {
    variables_.links = pod_.links;
    if (pod_.is_indexed && pod_.workload.job.job.kind == JobKind::batch)
      set("JOB_COMPLETION_INDEX", "$(CLUSTER_INDEX)");
    in.each("envFrom", [&](const Json& item, const std::string& at) { read_all_of(item, at); });
    in.each("env", [&](const Json& item, const std::string& at) { read_one(item, at); });
    for (const auto& [name, secret] : variables_.secrets)
      add_for_container(pod_.stage.settings.secrets, {.name = secret, .variable = name},
                        pod_.container);
    return std::move(variables_);
  }

 private:
  void use_secret(const std::string& secret, const std::string& key, const std::string& name,
                  const std::string& place) {
    const std::string stored = pod_.objects.secret_name(pod_.space(), secret, key);
    const Texts* values = pod_.objects.secret(pod_.space(), secret);
    if (values == nullptr || !values->contains(key)) {
      pod_.findings.push_back({place, "must be stored first: cluster secrets set " + stored});
    } else if (values->at(key).empty()) {
      return set(name, "");
    } else {
      pod_.workload.job.private_values[stored] = values->at(key);
    }
    variables_.values.erase(name);
    variables_.links.erase(name);
    variables_.secrets[name] = stored;
  }

  void read_all_of(const Json& item, const std::string& place) {
    FieldReader<variables_source_fields> in(item, place, pod_.findings);
    const std::string prefix = in.text("prefix");
    if (FieldReader<name_reference_fields> config(in, "configMapRef"); !config.is_missing()) {
      const Texts* values = pod_.objects.config(pod_.space(), config.text("name"));
      const bool is_optional = config.truth("optional", false);
      if (values == nullptr && !is_optional) {
        config.fatal("name", "names no ConfigMap of these files; add its variables");
      }
      if (values != nullptr) {
        for (const auto& [key, value] : *values) set(prefix + key, value);
      }
    }
    if (FieldReader<name_reference_fields> secret(in, "secretRef"); !secret.is_missing()) {
      const std::string name = secret.text("name");
      const Texts* keys = pod_.objects.secret(pod_.space(), name);
      const bool is_optional = secret.truth("optional", false);
      if (keys == nullptr && !is_optional) {
        secret.fatal("name",
                     "names no Secret of these files; add an entry of secrets for each "
                     "of its variables");
      }
      if (keys == nullptr) return;
      for (const auto& key : *keys) {
        use_secret(name, key.first, prefix + key.first, in.place_of("secretRef"));
      }
    }
  }

  void read_one(const Json& item, const std::string& place) {
    FieldReader<variable_fields> in(item, place, pod_.findings);
    const std::string name = in.text("name");
    const std::string value = in.text("value");
    FieldReader<variable_source_fields> from(in, "valueFrom");
    if (from.is_missing()) {
      set(name, expanded(value, variables_, false, pod_));
      return;
    }
    if (FieldReader<key_reference_fields> secret(from, "secretKeyRef"); !secret.is_missing()) {
      const Texts* values = pod_.objects.secret(pod_.space(), secret.text("name"));
      const std::string key = secret.text("key");
      if (secret.truth("optional", false) && (values == nullptr || !values->contains(key))) {
        return from.refuse("secretKeyRef",
                           "is optional and in none of these files, so " + name + " is not set");
      }
      use_secret(secret.text("name"), key, name, from.place_of("secretKeyRef"));
    }
    if (FieldReader<key_reference_fields> config(from, "configMapKeyRef"); !config.is_missing()) {
      const std::string key = config.text("key");
      const std::string map = config.text("name");
      const bool is_optional = config.truth("optional", false);
      const Texts* values = pod_.objects.config(pod_.space(), map);
      if (values != nullptr && values->contains(key)) {
        set(name, values->at(key));
      } else if (!is_optional) {
        from.fatal("configMapKeyRef",
                   "names " + map + "/" + key + ", which is in none of these files; add the value");
      }
    }
    if (FieldReader<field_reference_fields> field(from, "fieldRef"); !field.is_missing()) {
      field.take("apiVersion");
      read_field(field, name);
    }
    if (FieldReader<resource_reference_fields> resource(from, "resourceFieldRef");
        !resource.is_missing()) {
      read_amount(resource, name);
    }
  }

  void set(const std::string& name, std::string value) {
    variables_.secrets.erase(name);
    variables_.values[name] = std::move(value);
  }

  // Values that only the agent knows become references to variables of the cluster.
  void read_field(FieldReader<field_reference_fields>& in, const std::string& name) {
    const std::string path = in.text("fieldPath");
    constexpr std::string_view of_labels = "metadata.labels['";
    if (path == "metadata.name" && pod_.stage.settings.ordered)
      return set(name, pod_.workload.job_name + "-$(CLUSTER_INDEX)");
    if (path == "metadata.name" && pod_.workload.object->kind == "Pod")
      return set(name, pod_.workload.job_name);
    if (path == "metadata.name" && pod_.stage.settings.hostname_suffix != HostnameSuffix::none)
      return set(name, "$(CLUSTER_HOSTNAME)");
    if (path.starts_with("status.podIP") && !pod_.workload.is_on_host)
      return set(name, "$(CLUSTER_ADDRESS)");
    if (path == "metadata.name" || path == "metadata.uid") return set(name, "$(CLUSTER_TASK)");
    if (path == "metadata.namespace") return set(name, pod_.space());
    if (path == "spec.nodeName") return set(name, "$(CLUSTER_AGENT)");
    if (path.find("job-completion-index") != path.npos || path.ends_with("/pod-index']"))
      return set(name, "$(CLUSTER_INDEX)");
    if (path.starts_with(of_labels)) {
      const std::string label = path.substr(of_labels.size(), path.size() - of_labels.size() - 2);
      const auto known = pod_.workload.labels.find(label);
      if (known != pod_.workload.labels.end()) return set(name, known->second);
    }
    in.refuse("fieldPath", "is " + path +
                               ", which the cluster does not tell; a task has variables such as "
                               "CLUSTER_TASK and PORT0");
  }

  void read_amount(FieldReader<resource_reference_fields>& in, const std::string& name) {
    in.take("containerName");
    const std::string resource = in.text("resource");
    const Json* unit = in.take("divisor");
    const auto divisor = unit == nullptr ? Result<double>(1.0) : read_quantity(*unit);
    const bool is_limit = resource.starts_with("limits.");
    const auto& amounts = is_limit ? amounts_.limits : amounts_.requests;
    const auto known = amounts.find(resource.substr(resource.find('.') + 1));
    if (known == amounts.end() || !divisor || *divisor <= 0) {
      return in.refuse("resource", "is not given for the container; add the value");
    }
    set(name, printed(Json(std::ceil(known->second / *divisor))));
  }

  const Amounts& amounts_;
  PodContext& pod_;
  Variables variables_;
};

}  // namespace

Variables read_variables(FieldReader<container_fields>& in, const Amounts& amounts,
                         PodContext& pod) {
  return VariableReader(amounts, pod).read(in);
}

std::vector<std::string> read_command(FieldReader<container_fields>& in, const Variables& variables,
                                      bool& replaces_entrypoint, PodContext& pod) {
  const std::vector<std::string> own = in.texts("command");
  replaces_entrypoint = !own.empty();
  std::vector<std::string> command;
  const auto add = [&](const std::vector<std::string>& texts) {
    for (const std::string& text : texts) {
      command.push_back(expanded(text, variables, is_shell_line(command), pod));
    }
  };
  add(own);
  add(in.texts("args"));
  return command;
}

}  // namespace cluster::importing::kubernetes
