using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.InteropServices;
using GrainDb.Silo.Clustering;

namespace GrainDb.Silo.Tests.Clustering;

public sealed class ChunkingWriterTests
{
    private const int Chunk = ChunkingWriter.ChunkBytes;

    [Theory]
    [InlineData(Chunk, Chunk)]
    [InlineData(Chunk + 1, Chunk + 1)]
    [InlineData(2 * Chunk, 2 * Chunk)]
    [InlineData(2 * Chunk, 0)]
    [InlineData(3_000_000, 1_000_000)]
    [InlineData(17_000_000, 17_000_000)]
    public void Messages_arrive_in_order_and_the_pipe_holds_no_large_buffer(int asked, int written)
    {
        var (pipe, random, expected) = (new Pipe(), new Random(1), new ArrayBufferWriter<byte>());
        var writer = new ChunkingWriter(pipe.Writer);

        foreach (var (hint, bytes) in new[] { (0, 1), (asked, written), (10, 10), (asked, written) })
        {
            writer.GetMemory(asked); // a message that could not be serialized
            var message = writer.GetSpan(hint)[..bytes];
            random.NextBytes(message);
            expected.Write(message);
            writer.Advance(bytes);
        }

        writer.Complete();

        Assert.True(pipe.Reader.TryRead(out var read));
        Assert.True(expected.WrittenSpan.SequenceEqual(read.Buffer.ToArray()));
        foreach (var segment in read.Buffer)
        {
            Assert.True(MemoryMarshal.TryGetArray(segment, out var array));
            Assert.InRange(array.Array!.Length, 1, Chunk);
        }
    }
}
