"""The times that a measurement uses, in seconds."""

GOAL_SECONDS = 10  # clients with default settings are served again within this time
NO_GAP_SECONDS = 1  # the goal where clients should notice nothing; with the slack, it allows one short pause of a busy machine
SLACK = 2  # the tests allow this multiple of the goal, for slow machines
TOGETHER_SECONDS = 4  # transactions resume within this time after writes; a call that waits for its timeout takes 6 s
PAUSE_SECONDS = 1.5  # a longer time between two successes is an interruption; the clients work every 0.2 or 0.4 s
OBSERVED_SECONDS_MIN = 20  # a failure may take a session timeout to show, and Kafka's is 9 s
OBSERVED_SECONDS_MAX = 70  # longer than the clients' request timeouts
STEADY_SECONDS = 4  # without an interruption, before the failure and at the end
RECOVERY_SECONDS = 300  # a broker must prove for a while that it is healthy again
