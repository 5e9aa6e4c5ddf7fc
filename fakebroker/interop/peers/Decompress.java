import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.zip.CRC32;
import net.jpountz.lz4.LZ4Factory;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.utils.internals.BufferSupplier;

/**
 * Decompresses batches as Kafka's consumer and broker do. On stdin, for each: the name of the codec as DataOutput
 * writes a string, an int32 size, and the bytes. The answer is a line with the size and the CRC-32 of the result, or
 * with the error.
 */
public class Decompress {
    public static void main(String[] args) throws Exception {
        DataInputStream in = new DataInputStream(new BufferedInputStream(System.in));
        BufferSupplier buffers = BufferSupplier.create();
        StringBuilder out = new StringBuilder();
        for (String codec; !(codec = in.readUTF()).isEmpty(); ) {
            byte[] packed = in.readNBytes(in.readInt());
            try (InputStream s = Compression.of(codec).build().wrapForInput(ByteBuffer.wrap(packed), (byte) 2, buffers)) {
                byte[] plain = s.readAllBytes();
                if (codec.equals("lz4")) {
                    decodeExactly(packed, plain);
                }
                CRC32 sum = new CRC32();
                sum.update(plain);
                out.append(plain.length + " " + sum.getValue() + "\n");
            } catch (Exception e) {
                out.append((e + ", " + e.getCause()).replace('\n', ' ') + "\n");
            }
        }
        System.out.print(out);
    }

    // Decodes a frame of one block into an array without spare room, with lz4-java's decoders in C and in Java. Only
    // then do they notice a match that is too near the end.
    static void decodeExactly(byte[] frame, byte[] want) {
        int size = ByteBuffer.wrap(frame).order(ByteOrder.LITTLE_ENDIAN).getInt(7);
        if (size <= 0) {
            return; // empty, or stored as it is
        }
        for (LZ4Factory factory : new LZ4Factory[] {LZ4Factory.fastestInstance(), LZ4Factory.safeInstance()}) {
            byte[] got = new byte[want.length];
            factory.safeDecompressor().decompress(frame, 11, size, got, 0, got.length);
            if (!Arrays.equals(got, want)) {
                throw new IllegalStateException(factory + " gives other bytes");
            }
        }
    }
}
