using System.Buffers;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Session;
using Orleans.Serialization.WireProtocol;

namespace GrainDb.Interfaces.Nodes;

/// <summary>An object that is serialized without references to what stands before it in its message.</summary>
internal readonly record struct LetterBody(object? Value);

/// <summary>
/// Orleans remembers every object of a message, and allocates dictionaries for more than 64. An envelope has hundreds,
/// and its letters share next to none. So writer and reader both forget them before each body.
/// </summary>
[RegisterSerializer]
internal sealed class LetterBodyCodec : IFieldCodec<LetterBody>
{
    public void WriteField<TBuffer>(ref Writer<TBuffer> writer, uint fieldIdDelta, Type? expectedType, LetterBody value)
        where TBuffer : IBufferWriter<byte>
    {
        Forget(writer.Session.ReferencedObjects);
        ObjectCodec.WriteField(ref writer, fieldIdDelta, typeof(object), value.Value);
    }

    public LetterBody ReadValue<TInput>(ref Reader<TInput> reader, Field field)
    {
        Forget(reader.Session.ReferencedObjects);
        return new(ObjectCodec.ReadValue(ref reader, field));
    }

    /// <summary>The numbering continues, because the objects around the body have their numbers already.</summary>
    private static void Forget(ReferencedObjectCollection objects)
    {
        var last = objects.CurrentReferenceId;
        objects.Reset();
        objects.CurrentReferenceId = last;
    }
}
