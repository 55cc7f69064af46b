using System.Buffers;
using System.IO.Pipelines;
using GrainDb.Client.Core;
using GrainDb.Shared.Bundles;

namespace GrainDb.Client.Http;

/// <summary>One request with several calls. Each call ends with its own answer or its own token.</summary>
#pragma warning disable CA1001 // Its source has no timer, and calls may cancel it at any time.
internal sealed class Bundle
#pragma warning restore CA1001
{
    private const int ReadBytes = 32 << 10;

    private readonly ArrayBufferWriter<byte> _requests = new(4 << 10);
    private readonly List<Waiter> _waiters = [];
    private readonly CancellationTokenSource _unwanted = new();

    /// <summary>The calls that still wait, and one more until the bundle leaves.</summary>
    private int _waiting = 1;

    private volatile bool _hasLostCall;

    public bool HasRoomFor(BundlePart request) =>
        _waiters.Count < BundlePart.MaxCount && _requests.WrittenCount + request.Length <= BundlePart.MaxBytes;

    /// <summary>Copies a request.</summary>
    /// <returns>Its answer, which is null if the request did not run, and must be sent alone.</returns>
    public Task<Answer?> AddAsync(BundlePart request, CancellationToken cancellationToken)
    {
        (request with { Number = _waiters.Count }).WriteTo(_requests);
        var waiter = new Waiter(this);
        _waiters.Add(waiter);
        Interlocked.Increment(ref _waiting);
        // The token is that of one attempt, so the registration goes with it.
        cancellationToken.UnsafeRegister(static (state, token) => ((Waiter)state!).GiveUp(token), waiter);
        return waiter.Task;
    }

    /// <summary>Sends the bundle and ends all its calls. It does not throw.</summary>
    public async Task RunAsync(HttpClient http, Endpoints.Endpoint endpoint, Uri uri, Action onRefused)
    {
        try
        {
            EndOne();
            using var request = endpoint.AddHost(new(HttpMethod.Post, uri));
            request.Content = new ReadOnlyMemoryContent(WantedRequests());
            request.Content.Headers.TryAddWithoutValidation("Content-Type", BundlePart.MediaType);
            using var response = await http.SendAsync(
                request,
                HttpCompletionOption.ResponseHeadersRead,
                _unwanted.Token
            );
            if (response.IsSuccessStatusCode && response.Content.Headers.ContentType?.MediaType == BundlePart.MediaType)
            {
                await ReadAnswersAsync(await response.Content.ReadAsStreamAsync(_unwanted.Token));
                return;
            }
            var failure = (await Answer.ReadAsync(response, _unwanted.Token)).Failure;
            if (failure is not { IsOfEndpoint: true })
                onRefused();
            var answer = failure is { IsOfEndpoint: false, Outcome: Outcome.NotApplied }
                ? null
                : new Answer(failure ?? Failure.Unanswered($"The response of {uri} is no bundle."));
            _waiters.ForEach(waiter => waiter.End(answer));
        }
        catch (Exception exception)
        {
            _waiters.ForEach(waiter => waiter.TrySetException(exception));
        }
    }

    /// <summary>Leaves out the calls that were given up while the bundle was collected.</summary>
    private ReadOnlyMemory<byte> WantedRequests()
    {
        var rest = _requests.WrittenMemory;
        if (!_hasLostCall)
            return rest;
        var wanted = new ArrayBufferWriter<byte>();
        foreach (var waiter in _waiters)
        {
            var length = BundlePart.LengthOf(rest.Span)!.Value;
            if (!waiter.Task.IsCompleted)
                wanted.Write(rest.Span[..length]);
            rest = rest[length..];
        }
        return wanted.WrittenMemory;
    }

    private async Task ReadAnswersAsync(Stream body)
    {
        var reader = PipeReader.Create(body, new(bufferSize: ReadBytes));
        try
        {
            ReadResult read;
            do
            {
                read = await reader.ReadAsync(_unwanted.Token);
                reader.AdvanceTo(Deliver(read.Buffer), read.Buffer.End);
            } while (!read.IsCompleted && Volatile.Read(ref _waiting) > 0);
        }
        finally
        {
            await reader.CompleteAsync();
        }
        if (Volatile.Read(ref _waiting) > 0)
            throw new IOException("The bundle ended without it.");
    }

    /// <returns>Where the first incomplete answer begins.</returns>
    private SequencePosition Deliver(ReadOnlySequence<byte> bytes)
    {
        Span<byte> prefix = stackalloc byte[BundlePart.PrefixBytes];
        while (bytes.Length >= prefix.Length)
        {
            bytes.Slice(0, prefix.Length).CopyTo(prefix);
            var length = BundlePart.LengthOf(prefix) ?? throw Damaged();
            if (bytes.Length < length)
                break;
            var part = BundlePart.Read(bytes.Slice(0, length).ToArray());
            (_waiters.ElementAtOrDefault(part.Number) ?? throw Damaged()).End(Answer.Of(part) ?? throw Damaged());
            bytes = bytes.Slice(length);
        }
        return bytes.Start;
    }

    private static IOException Damaged() => new("The bundle is damaged.");

    /// <summary>Closes the connection if only answers are missing that nobody waits for.</summary>
    private void EndOne()
    {
        if (Interlocked.Decrement(ref _waiting) == 0 && _hasLostCall)
            _unwanted.Cancel();
    }

    private sealed class Waiter(Bundle bundle)
        : TaskCompletionSource<Answer?>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public void End(Answer? answer)
        {
            if (TrySetResult(answer))
                bundle.EndOne();
        }

        public void GiveUp(CancellationToken token)
        {
            if (!TrySetCanceled(token))
                return;
            bundle._hasLostCall = true;
            bundle.EndOne();
        }
    }
}
