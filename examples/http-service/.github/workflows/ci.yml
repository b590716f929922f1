# The workflow that this service would have in a repository of its own.
name: CI

on: [push, pull_request]

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    env:
      DATABASE_URL: postgres://tickets:tickets@localhost:5432/tickets
    steps:
      - uses: actions/checkout@v7
      # The runner's image has PostgreSQL. Schedules run faster against it than against a container.
      - run: sudo systemctl start postgresql
      - run: sudo -u postgres psql -c "CREATE ROLE tickets LOGIN CREATEDB PASSWORD 'tickets'" -c "CREATE DATABASE tickets OWNER tickets"
      - run: cargo test --locked
      # Replace OWNER/delay with the repository that you take delay from.
      - uses: OWNER/delay@v0.8.0
        with:
          args: --locked --budget 5m --strict
