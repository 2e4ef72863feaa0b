"""The client of the cluster under test."""
