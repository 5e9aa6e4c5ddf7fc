name: Bug report
description: Something fails, stalls or gives a wrong result. For a vulnerability, follow SECURITY.md instead.
labels: [bug]
body:
  - type: textarea
    id: what
    attributes:
      label: What happened, and what did you expect?
    validations:
      required: true
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: The output of `go version` and `go list -m github.com/ottla-kafka/ottla`, and your Kafka version or hosted service.
    validations:
      required: true
  - type: textarea
    id: program
    attributes:
      label: Your options, or a program that shows it
      description: A test with `fakebroker.Start` helps most.
      render: go
  - type: textarea
    id: log
    attributes:
      label: The log
      description: Ottla's warnings, above all the lines with "work waits".
      render: text
  - type: textarea
    id: doctor
    attributes:
      label: The output of `ottla doctor`
      description: Run it with your program's connection settings. Remove addresses and names that you do not want to publish.
      render: text
