"""Says which methods of `Client` the route calls/METHOD offers, and when a client may repeat them.

The leader runs these methods itself, so none of them may use a file or an address that the caller names. A method is
offered if the descriptor of a request gives it a route, or if it is in READS or CHANGES.
"""
from api_model import Method

READS = """
    resolve_name jobs find_jobs job job_spec watch_job results schedules plan plan_drain why services
    service service_spec instances watch_instances demand tasks task processes file_changes wait_task files
    read_file wait_move watch_volume_move agents agent drain_status wait_until_drained frameworks
    wait_for_framework_tasks roles reservations wait_for_pool jobs_using_secret grants tokens who_am_i
    check_permission audit wait_until_rotated status wait_backup events diagnose search_jobs failures
    skipped_followers""".split()
CHANGES = """
    create_team submit release_image stop_job retry_job set_schedule pause_schedule resume_schedule
    run_schedule remove_schedule deploy scale rollback restart promote pause_deployment resume_deployment
    take_over_migration rerun_job retry_followers stop_project start_project
    cancel_deployment remove_service kill_task signal_task pause_task resume_task exec copy_volume
    drain_agent deactivate_agent activate_agent remove_agent set_weight set_quota remove_role drain_agents
    activate_agents grant set_grant revoke remove_grant create_token remove_token create_login_link""".split()
NOT_OFFERED = {name: reason for reason, names in {
    "it uses files of the caller's machine": """
        deploy_application build_image store_image download_outputs copy_to_task copy_from_task back_up_masters
        back_up_volumes restore_volumes back_up_volumes_with_progress restore_volumes_with_progress recover_quorum""",
    "it needs a lasting connection to an agent": """
        start_exec attach start_archive exec_output write_exec close_exec_input signal_exec resize_exec close_exec""",
    "it needs the credentials of two clusters": "migrate abort_migration",
    "it needs the socket of a node": "node_status",
}.items() for name in names.split()}
# Options with these names must be empty, because they would name files of the master.
LOCAL_OPTIONS = ("directory", "directories", "packages", "path", "file", "place", "source", "destination", "uploads")
# With a key, the first would not report a right that the grant lacks. The second cannot yield its secret again.
WITHOUT_RANDOM_KEY = ("revoke", "create_token")
# These streams yield states, so they can begin again at another master.
RESTARTED = ("watch_job", "watch_deployment", "watch_instances", "watch_volume_move")
# These continue there: the argument is set to the field of the last value.
RESUMED = {"events": ("cursor", "cursor"), "watch_event_history": ("after", "position")}


def refusal(method: Method) -> str:
    """Returns why the method is not offered, or an empty text."""
    is_offered = method.route_verb or method.name in READS + CHANGES
    return "" if is_offered else NOT_OFFERED.get(method.name, "the masters do not offer it")


def kind(method: Method) -> str:
    """Returns "watch" for a stream that survives a failover, "read", "keyed" for a change that gets a random key, or
    "once" for one that is repeated only with a key of its caller."""
    if method.name in RESTARTED or method.name in RESUMED:
        return "watch"
    if method.route_verb == "GET" or method.name in READS or method.name == "exec_output":
        return "read"
    is_keyed = method.name not in WITHOUT_RANDOM_KEY and any(one.name == "ChangeOptions" for one in method.options)
    return "keyed" if is_keyed else "once"
