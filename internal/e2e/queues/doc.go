// Package queues tests nodes in processes of their own against a queue of SQS on loopback.
package queues
