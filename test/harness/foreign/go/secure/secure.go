// Package secure is what the checks by Go's clients share at listeners that let nobody in who does not belong. A check is one line.
package secure

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Whoever is refused learns so at once, not when the client's patience ends.
const atOnce = 5 * time.Second

// Patience is how long a client may take for anything.
const Patience = 15 * time.Second

var (
	SSL      = servers("SECURE_SSL")
	SASL     = servers("SECURE_SASL")
	Short    = servers("SECURE_SHORT")
	Password = os.Getenv("SECURE_PASSWORD")
)

// Client is one way to be let in, or not.
type Client struct {
	Servers   []string
	TLS       *tls.Config
	Mechanism string // none where it is empty
	Password  string
	Token     string
}

// Actor does it with one of the clients.
type Actor interface {
	Write(who Client, topic, value string) error
	// Read returns once it has read the value.
	Read(who Client, topic, value string) error
}

// Run has a client do all that it has to.
func Run(name string, actor Actor) {
	check := func(what string, body func() error) {
		began := time.Now()
		if err := body(); err != nil {
			fmt.Printf("FAILED: %s: %s: %.300q\n", name, what, err.Error())
			return
		}
		fmt.Printf("ok: %s: %s (%d ms)\n", name, what, time.Since(began).Milliseconds())
	}
	writesAndReads := func(what string, who Client) {
		check(what+": writes and reads", func() error {
			value := fmt.Sprintf("%s %d", name, time.Now().UnixNano())
			if err := actor.Write(who, "open", value); err != nil {
				return err
			}
			return actor.Read(who, "open", value)
		})
	}
	refused := func(what, words string, who Client, topic string) {
		check(what+": told at once", func() error {
			began := time.Now()
			err := actor.Write(who, topic, "no")
			switch {
			case err == nil:
				return errors.New("it was let in")
			case !regexp.MustCompile(words).MatchString(err.Error()):
				return fmt.Errorf("wanted %s, got %w", words, err)
			case time.Since(began) > atOnce:
				return fmt.Errorf("only after %s", time.Since(began))
			}
			return nil
		})
	}
	login := func(mechanism, password string) Client {
		return Client{Servers: SASL, TLS: config("", "ca"), Mechanism: mechanism, Password: password}
	}
	bearer := func(file string) Client {
		return Client{Servers: SASL, TLS: config("", "ca"), Mechanism: "OAUTHBEARER", Token: read(file)}
	}

	passwords := []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}
	alice := Client{Servers: SSL, TLS: config("alice", "ca")}
	writesAndReads("TLS with a certificate", alice)
	for _, mechanism := range passwords {
		writesAndReads(mechanism, login(mechanism, Password))
	}
	writesAndReads("OAUTHBEARER", bearer("token"))
	for _, mechanism := range passwords {
		refused("a wrong password by "+mechanism, "(?i)SASL_AUTHENTICATION_FAILED|SASL Authentication failed|invalid credentials|Invalid username or password", login(mechanism, "wrong"), "open")
	}
	refused("a token that somebody else has signed", "(?i)invalid_token|SASL.Authentication.failed", bearer("forged-token"), "open")
	// Where the server names its authorities, a certificate of another one may not even be shown.
	refused("a certificate of an unknown authority", "unknown certificate authority|certificate required", Client{Servers: SSL, TLS: config("stranger", "ca")}, "open")
	refused("a certificate that has expired", "expired certificate", Client{Servers: SSL, TLS: config("late", "ca")}, "open")
	refused("no certificate", "certificate required", Client{Servers: SSL, TLS: config("", "ca")}, "open")
	refused("a server of an unknown authority", "certificate signed by unknown authority", Client{Servers: SSL, TLS: config("alice", "stranger-ca")}, "open")
	refused("a topic that it may not see", "(?i)TOPIC_AUTHORIZATION_FAILED|not authorized to access this topic", alice, "closed")

	until, _ := strconv.ParseInt(os.Getenv("SECURE_SHORT_UNTIL"), 10, 64)
	time.Sleep(time.Until(time.Unix(until+1, 0)))
	refused("a server whose certificate has expired", "certificate has expired", Client{Servers: Short, TLS: config("alice", "ca")}, "open")
}

func servers(name string) []string { return strings.Split(os.Getenv(name), ",") }

func read(name string) string {
	text, err := os.ReadFile(os.Getenv("SECURE_FOLDER") + "/" + name)
	if err != nil {
		panic(err)
	}
	return string(text)
}

func config(name, authority string) *tls.Config {
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM([]byte(read(authority + ".pem")))
	made := &tls.Config{RootCAs: trusted}
	if name != "" {
		own, err := tls.X509KeyPair([]byte(read(name+".crt")), []byte(read(name+".key")))
		if err != nil {
			panic(err)
		}
		made.Certificates = []tls.Certificate{own}
	}
	return made
}
