// Groups of the consumer protocol (KIP-848) by Apache Kafka's Java client, alone and mixed with classic members. One line a check.

import java.util.*;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.errors.*;

public class JavaGroups extends JavaClients {
  static final Map<String, Object> TODAY = Map.of("group.protocol", "consumer");
  static final Map<String, Object> CLASSIC = Map.of("partition.assignment.strategy", CooperativeStickyAssignor.class.getName());

  /** A group over four partitions, whose members all read what is sent between them. */
  static class Group implements AutoCloseable {
    final String topic;
    final String name;
    final List<Member> members = new ArrayList<>();
    final List<String> sent = new ArrayList<>();

    Group(String of) throws Exception {
      topic = NAME + "-" + of;
      name = NAME + "-group-" + of;
      make(topic, 4);
    }

    Member join(Map<String, Object> settings) {
      var member = new Member(name, topic, settings);
      members.add(member);
      return member;
    }

    /** Waits until these hold all partitions in equal parts, then lets them read ten records of each. */
    void share(Member... among) throws Exception {
      until(among.length + " members share the partitions", () -> {
        var held = Stream.of(among).flatMap(one -> one.held.stream()).toList();
        return held.size() == 4 && Set.copyOf(held).size() == 4 && Stream.of(among).allMatch(one -> one.held.size() == 4 / among.length);
      });
      for (int partition = 0; partition < 4; partition++) {
        String round = sent.size() / 40 + " " + partition + " ";
        var values = IntStream.range(0, 10).mapToObj(i -> round + i).toList();
        send(topic, values, partition, Map.of());
        sent.addAll(values);
      }
      until("they have read it", () -> members.stream().mapToInt(one -> one.got.size()).sum() >= sent.size());
    }

    /** Nobody read a record twice, whoever left. */
    void checkRead() {
      var twice = new ArrayList<>(members.stream().flatMap(one -> one.got.stream()).toList());
      for (var value : sent) twice.remove(value);
      equal(twice, List.of());
    }

    ConsumerGroupDescription told() throws Exception { return get(admin.describeConsumerGroups(List.of(name)).all()).get(name); }

    public void close() throws Exception { for (var member : members) member.close(); }
  }

  static Map<String, Object> and(Map<String, Object> settings, String name, Object value) {
    var all = new HashMap<>(settings);
    all.put(name, value);
    return all;
  }

  public static void main(String[] arguments) throws Exception {
    admin = Admin.create(Map.of("bootstrap.servers", BOOTSTRAP));
    today();
    migration();
    admin.close();
    System.exit(0);
  }

  static void today() {
    check("groups of today: members join, share and leave", () -> {
      try (var group = new Group("today")) {
        var first = group.join(TODAY);
        group.share(first);
        var second = group.join(TODAY);
        group.share(first, second);
        equal(first.revoked.get(), 2);
        var told = group.told();
        equal(List.of(told.type(), told.groupState(), told.partitionAssignor(), told.members().size()), List.of(GroupType.CONSUMER, GroupState.STABLE, "uniform", 2));
        equal(told.members().stream().allMatch(one -> one.targetAssignment().get().equals(one.assignment()) && one.memberEpoch().equals(told.groupEpoch())), true);
        first.close();
        group.share(second);
        group.checkRead();
      }
    });
    check("groups of today: a static member comes back to its partitions, and the other keeps its own; a second of its name is refused", () -> {
      try (var group = new Group("today-static")) {
        var one = group.join(and(TODAY, "group.instance.id", "one"));
        var two = group.join(and(TODAY, "group.instance.id", "two"));
        group.share(one, two);
        var held = Set.copyOf(two.held);
        int revoked = one.revoked.get();
        var twin = group.join(and(TODAY, "group.instance.id", "two"));
        until("the second of its name is refused", () -> twin.fault.get() instanceof UnreleasedInstanceIdException);
        group.members.remove(twin);
        two.close();
        var again = group.join(and(TODAY, "group.instance.id", "two"));
        group.share(one, again);
        equal(again.held, held);
        equal(one.revoked.get(), revoked);
        group.checkRead();
      }
    });
    check("groups of today: the broker resolves a regular expression, also for a topic that comes later, and refuses one that is none", () -> {
      for (String topic : List.of(NAME + "-re-a", NAME + "-re-b", NAME + "-other-re")) {
        make(topic, 1);
        send(topic, List.of(topic), 0, Map.of());
      }
      try (var reader = consumer(NAME + "-group-re", and(TODAY, "metadata.max.age.ms", 1000))) {
        reader.subscribe(new SubscriptionPattern(NAME + "-re-.*"));
        equal(sorted(values(take(reader, 2))), List.of(NAME + "-re-a", NAME + "-re-b"));
        make(NAME + "-re-late", 1);
        send(NAME + "-re-late", List.of("late"), 0, Map.of());
        equal(values(take(reader, 1)), List.of("late"));
      }
      try (var reader = consumer(NAME + "-group-re", TODAY)) {
        reader.subscribe(new SubscriptionPattern("(no expression"));
        take(reader, 1);
        throw new AssertionError("it was accepted");
      } catch (InvalidRegularExpression error) {
        // as it should be
      }
    });
  }

  static void migration() {
    check("a classic group becomes one of today and a classic one again, while members stay", () -> {
      try (var group = new Group("migrated")) {
        var classic = group.join(CLASSIC);
        group.share(classic);
        equal(group.told().type(), GroupType.CLASSIC);
        var today = group.join(TODAY);
        group.share(classic, today);
        equal(group.told().type(), GroupType.CONSUMER);
        classic.close();
        group.share(today);
        var back = group.join(CLASSIC);
        group.share(today, back);
        today.close();
        group.share(back);
        equal(group.told().type(), GroupType.CLASSIC);
        group.checkRead();
      }
    });
  }
}
