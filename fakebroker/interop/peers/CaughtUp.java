import java.lang.management.ManagementFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import javax.management.JMException;
import javax.management.ObjectName;
import org.apache.kafka.common.security.auth.AuthenticationContext;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder;

/**
 * A plug-in of Apache Kafka that holds each request until the broker has applied what its controller has committed.
 * The controller acknowledges a change first, so without this a read after a write has two possible answers.
 * It is a principal builder because a plaintext listener calls that for every request.
 */
public final class CaughtUp extends DefaultKafkaPrincipalBuilder {
    private static final long LIMIT_NANOS = TimeUnit.SECONDS.toNanos(10);

    public CaughtUp() { super(null, null); }

    @Override
    public KafkaPrincipal build(AuthenticationContext context) {
        long committed = gauge("kafka.controller:type=KafkaController,name=LastCommittedRecordOffset", "Value");
        long start = System.nanoTime();
        while (gauge("kafka.server:type=broker-metadata-metrics", "last-applied-record-offset") < committed
                && System.nanoTime() - start < LIMIT_NANOS) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
        }
        return super.build(context);
    }

    private static long gauge(String bean, String attribute) {
        try {
            return ((Number) ManagementFactory.getPlatformMBeanServer().getAttribute(new ObjectName(bean), attribute)).longValue();
        } catch (JMException e) {
            throw new IllegalStateException("Apache Kafka has no metric " + attribute + " of " + bean, e);
        }
    }
}
