// Plays the shop's bank, mail service and carrier, which know nothing of GrainDb. It moves no money and sends nothing.
// Its records are in memory, where a real service has its own database.
using System.Collections.Concurrent;
using System.Text.Json;
using GrainDb.Shop.Partners;

var app = WebApplication.Create(args);
var paymentTime = app.Configuration.GetValue<TimeSpan>("PaymentTime");
var payments = new ConcurrentDictionary<string, Payment>(StringComparer.Ordinal);

app.Use(
    (context, next) =>
    {
        if (context.Request.Headers.TryGetValue("Idempotency-Key", out var key))
            Console.WriteLine($"call {key}");
        return next(context);
    }
);

app.MapGet("/payments", () => payments);
app.MapPost("/payments", async (Call<Charge> call, CancellationToken aborted) =>
{
    await Task.Delay(paymentTime, aborted);
    var (account, amount) = call.Input;
    if (call.Action == "refund")
    {
        payments[call.Key] = new(account, amount, "refunded"); // also if the charge has not arrived yet
        return Results.Ok();
    }

    var payment = payments.GetOrAdd(call.Key, new Payment(account, amount, amount <= 100 ? "charged" : "declined"));
    return payment.Status == "charged"
        ? Results.Ok()
        : Results.UnprocessableEntity(new { reason = $"the payment was {payment.Status}" });
});

foreach (var path in new[] { "/mails", "/parcels" })
{
    var sent = new ConcurrentDictionary<string, JsonElement>(StringComparer.Ordinal);
    app.MapGet(path, () => sent);
    app.MapPost(path, (Call<JsonElement> call) => Results.Ok(sent.GetOrAdd(call.Key, call.Input)));
}

await app.RunAsync();
